package identity

import (
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
)

// KubeletCert is the client certificate and key of a kubelet. A machine that has it has joined a cluster.
const KubeletCert = pki.KubeletClientPath

// etcdWAL exists on every machine on which etcd has started.
const etcdWAL = manifests.EtcdDataDir + "/member/wal"

// Expected describes the machine that should be at an address.
type Expected struct {
	Cluster   string // name of its cluster
	UID       string // UID of that cluster; empty accepts any
	Name      string // its host name
	MachineID string // as its kubelet reported it; empty if unknown
}

// Match is the result of comparing a machine with the expected one. It is based on the machine's membership
// note, the file in which drover records the cluster and host name, or else on /etc/machine-id.
type Match int

// The results of Compare.
const (
	Unknown      Match = iota // it has no membership note, and one of the machine-ids is unknown
	Same                      // its note matches; or it has none, as after an interrupted reset, and its machine-id matches
	OtherMachine              // it has no note, and another machine-id
	OtherHost                 // its note names another host of the cluster
	OtherCluster              // its note names another cluster
)

// Compare decides whether a probed machine is the expected one. It also returns the membership note
// that drover wrote when the machine joined, or the zero Note.
func (e Expected) Compare(probe probe.Snapshot) (Match, membership.Note) {
	text, noted := probe.Texts[membership.Path]
	if !noted {
		switch {
		case probe.MachineID == "" || e.MachineID == "":
			return Unknown, membership.Note{}
		case probe.MachineID != e.MachineID:
			return OtherMachine, membership.Note{}
		}
		return Same, membership.Note{}
	}
	note := membership.Parse(text)
	switch {
	case note.Cluster != e.Cluster || e.UID != "" && note.UID != e.UID:
		return OtherCluster, note
	case note.Host != "" && note.Host != e.Name: // older notes have no host name
		return OtherHost, note
	}
	return Same, note
}

// HasNote reports whether a machine has a membership note, of any cluster.
func HasNote(probe probe.Snapshot) bool {
	_, ok := probe.Texts[membership.Path]
	return ok
}

// HasEtcdData reports whether etcd has started on a machine.
func HasEtcdData(probe probe.Snapshot) bool {
	_, ok := probe.Dirs[etcdWAL]
	return ok
}

// HasKubeletCert reports whether a machine has the credentials of a kubelet.
func HasKubeletCert(probe probe.Snapshot) bool {
	_, ok := probe.Files[KubeletCert]
	return ok
}

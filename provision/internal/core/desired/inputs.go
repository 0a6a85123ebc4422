package desired

import (
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// Inputs holds the data from which Build computes a cluster's resources: its files, units and API objects.
type Inputs struct {
	Cluster *inventory.Cluster
	Lock    artifact.Lock // the lock file, which pins the digests of downloads and images
	// Bundle holds the cluster's CAs and shared keys. Its private keys may be missing until the resources are applied.
	Bundle *trust.Bundle
	// CalicoManifest is the release manifest of Calico.
	CalicoManifest []byte
	// NewCluster means that drover creates a new etcd cluster on the masters of the inventory.
	NewCluster bool
	Kept       Kept // cluster members that the inventory omits, and that stay connected
	Joins
	// Unreachable reports whether a host cannot be reached. Such a host has no resources of its own.
	Unreachable func(name string) bool
	Now         func() time.Time
	// Only reports whether a host is part of this run. nil means that all hosts are.
	Only func(name string) bool
	// Leaving names the masters that are being removed. Cluster does not contain them.
	Leaving []string

	// Verify means that the digests of all installed files are checked.
	Verify bool
	// Installed returns the version of a program on a cluster member, and the digest of the download that it came
	// from. Both are empty if the host lacks the program. Installed may be nil.
	Installed func(host, program string) (version, digest string)
	// Interrupted reports whether an earlier upgrade of a host was left unfinished. Units that fail to start there
	// are rolled back to their former versions. Interrupted may be nil.
	Interrupted func(host string) bool
	// Upgrade means that all hosts get the cluster's versions. Otherwise each host keeps its own.
	Upgrade bool
	// Held are the programs of which each host keeps its version even in an upgrade.
	Held []string
	// Declared is the inventory with its own versions, for which its flags are written. It may be nil.
	Declared *inventory.Cluster
	// Controller is the binary for drover's controller. Without a Path, only masters that have a controller keep one.
	Controller resource.Binary

	// Machine returns a host's CPU cores and memory in bytes, or 0 if they are unknown. If it is nil, kubelets
	// reserve nothing.
	Machine func(name string) (cores int, memory int64)
	// HostServices returns the services of a host's own system. If it is nil, hosts have none.
	HostServices func(name string) hostservices.Found
	// Runtime returns what a host's containerd has. If it is nil, none runs.
	Runtime func(name string) Runtime
	// Run returns the ID of the current run, which is written to hosts. It may be nil, and returns
	// "" until the run has an ID.
	Run func() string
}

// Joins are the machines that join the cluster, and what must be removed first.
type Joins struct {
	// Joining are the masters that join an existing etcd cluster, in order, as the cluster knows them until then. A
	// Node or etcd member is that of the machine that the master replaces, and is removed first.
	Joining []cluster.Machine
	// StaleLearners are etcd learners that an interrupted run added and that will never start. They are removed
	// before a master joins, because etcd accepts only one learner at a time.
	StaleLearners []etcd.Member
	// Former are the previous machines of workers, by the name that a new machine takes over.
	Former map[string]cluster.Machine
	// Reinstalled are the workers whose machine is empty, although a kubelet has reported to their Node.
	Reinstalled []string
	// Recovery is the latest recovery of etcd, and Returned are the masters that it lost and that are back with their
	// data. Cluster does not contain them.
	Recovery identity.Recovery
	Returned []string
}

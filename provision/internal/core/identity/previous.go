package identity

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Former is used when a worker's machine is replaced under the same name. It reports whether node still belongs
// to the previous machine, rather than to the one that snap describes. remains means that the Node is deleted,
// but its pods or Calico address blocks are left. Former returns a problem if the new machine has leftover
// kubelet credentials, because no earlier state is reused.
func Former(h inventory.Host, snap probe.Snapshot, node kube.NodeState, remains bool) (bool, *diag.Problem) {
	noted := HasNote(snap)
	joined := HasKubeletCert(snap)
	switch {
	case noted: // the machine has a membership file, so it is the current member
		return false, nil
	// no Node at this address, so the credentials are leftovers
	case joined && (remains || node.IsElsewhere(h.Address)):
		return false, notEmpty(h, holdsCredentials,
			fmt.Sprintf("remove what is there, /var/lib/kubelet above all, and run `drover node replace %s` again", h.Name))
	case joined: // the machine joined, but the run was interrupted before writing the membership file
		return false, nil
	}
	return PreviousNode(snap, node).UID != "" || remains, nil
}

const holdsCredentials = "holds the credentials of a kubelet"

// notEmpty returns the refusal to replace a host by a machine that is not empty. what says what was found on it.
func notEmpty(h inventory.Host, what, fix string) *diag.Problem {
	kind := "node"
	if h.Role == inventory.RoleMaster {
		kind = "master"
	}
	return &diag.Problem{
		Code: "machine-not-empty", Host: h.Name, At: h.Where.At("address").Ptr(), Fix: fix,
		Summary: fmt.Sprintf("the machine at %s is to take %s's place, and %s", h.Address, h.Name, what),
		Detail:  "drover reuses no earlier state: the machine that replaces a " + kind + " must be empty.",
	}
}

// PreviousNode returns node if it belongs to a previous machine: a kubelet has reported its address, and the
// probed machine has no credentials to have done so. Otherwise it returns the zero NodeState.
func PreviousNode(snap probe.Snapshot, node kube.NodeState) kube.NodeState {
	if HasKubeletCert(snap) || !node.Address.IsValid() {
		return kube.NodeState{}
	}
	return node
}

// RunsError is returned if a machine that is to be replaced is still running.
type RunsError struct {
	Name string
	At   netip.Addr
	What string // the evidence: "its etcd answers"
}

func (e *RunsError) Error() string {
	return fmt.Sprintf("the previous machine at %s is still running: %s; two machines must not have the name %s", e.At, e.What, e.Name)
}

// Runs returns a *RunsError if the previous machine of a master is still running: its etcd answers, even
// without a quorum, or its kubelet reports its status. at is the address of the new machine.
func Runs(previous cluster.Machine, at netip.Addr, s etcd.Status) error {
	answers := func(m etcd.MemberStatus) bool {
		return previous.Etcd != nil && m.ID == previous.Etcd.ID && m.Err == nil
	}
	if slices.ContainsFunc(s.Members, answers) {
		return &RunsError{previous.Name, previous.Etcd.Address(), "its etcd answers"}
	}
	// If the address is unchanged, heartbeats can only come from the new machine.
	if node := previous.Node; node.KubeletAlive && node.IsElsewhere(at) {
		return &RunsError{previous.Name, node.Address, "its kubelet sends heartbeats"}
	}
	return nil
}

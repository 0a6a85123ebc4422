package identity

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// Phase says how far the bootstrap of a cluster has come.
type Phase string

// The phases.
const (
	New       Phase = "new"       // the bootstrap has not started
	Beginning Phase = "beginning" // an earlier run started the bootstrap and did not finish it
	Existing  Phase = "existing"  // at least one master has the membership file that is written on joining
)

// Result describes the cluster that the hosts belong to.
type Result struct {
	Phase Phase
	// CAHolder is a master that has the complete trust bundle (the cluster's CAs and shared keys); empty for
	// New.
	CAHolder string
}

// RequireCluster returns an error unless the cluster exists.
func (r Result) RequireCluster() error {
	if r.Phase != Existing {
		return errors.New("there is no cluster yet: `drover apply` makes it")
	}
	return nil
}

// Scope returns the files to read on every host to identify its cluster. They include the trust bundle with its
// checksum file (the seal), and the lock files, which later show whether another drover run has intervened. The
// controller's unit has the recipients of backups, which a new master must get too.
func Scope() probe.Scope {
	s := probe.Scope{Trees: []string{lock.Dir}, Paths: []string{membership.Path, RecoveryPath, trust.Seal().Path, manifests.EtcdJoinPath, etcdWAL, manifests.ControllerUnitPath}}
	for _, f := range trust.Files() {
		s.Paths = append(s.Paths, f.Path)
	}
	return s
}

// UnreachedMastersError refuses to bootstrap a cluster while masters are unreachable: they may belong to
// an existing one.
type UnreachedMastersError struct{ Masters []string }

func (e *UnreachedMastersError) Error() string {
	return fmt.Sprintf("no cluster is known on the masters that were reached, and %s could not be reached. A new cluster needs all masters, because an unreachable one may belong to an existing cluster",
		strings.Join(e.Masters, ", "))
}

// CAHolder returns a master among those seen that has all keys of the cluster. It fails unless the cluster exists.
func CAHolder(c *inventory.Cluster, seen map[string]probe.Snapshot) (string, error) {
	found, err := Of(c, seen)
	if unasked, ok := errors.AsType[*UnreachedMastersError](err); ok {
		return "", fmt.Errorf("the masters that answered are in no cluster yet, and %s could not be reached", strings.Join(unasked.Masters, ", "))
	}
	if err == nil && found.Phase != Existing {
		return "", fmt.Errorf("there is no cluster %q yet: `drover apply` makes it", c.Name)
	}
	return found.CAHolder, err
}

// Of determines whether the cluster is new, partly bootstrapped or existing. seen holds the state of the
// reachable hosts, including their notes: the membership files that name a host's cluster. If Of returns an
// error, the caller must not change any host.
func Of(c *inventory.Cluster, seen map[string]probe.Snapshot) (Result, error) {
	notes, problems := readNotes(c, seen)
	if problems.HasErrors() {
		return Result{}, problems.Err()
	}
	v, all := summarizeMasters(c, seen, notes), func(names []string) string { return strings.Join(names, ", ") }
	switch {
	case v.noted && v.caHolder == "": // noted: at least one master has a note
		return Result{}, fmt.Errorf("the cluster exists, but no master that was reached holds all of its keys (%s): %s: restore what is missing from a backup of that master, or see `drover help recovery`", manifests.PKIDir, strings.Join(v.broken, "; "))
	case v.noted:
		return Result{Existing, v.caHolder}, nil
	case len(notes) > 0 && len(v.unreached) > 0: // from here on, only workers can have notes
		return Result{}, fmt.Errorf("the cluster %q exists according to %s, but its masters cannot be asked: %s could not be reached",
			c.Name, slices.Sorted(maps.Keys(notes))[0], all(v.unreached))
	case len(notes) > 0:
		return Result{}, fmt.Errorf("%s belong to a cluster %q, but no master named here does: is the list of masters right? "+
			"If they lost their disks, `drover etcd recover --from FILE --identity KEY` restores a backup on them; see `drover help recovery`",
			all(slices.Sorted(maps.Keys(notes))), c.Name)
	case len(v.foreignEtcd) > 0:
		return Result{}, fmt.Errorf("%s: %s holds the data of an etcd that drover did not make: is it the machine you mean? If the data can go, remove the directory", all(v.foreignEtcd), manifests.EtcdDataDir)
	case len(v.unreached) > 0:
		return Result{}, &UnreachedMastersError{v.unreached}
	case len(v.begun) > 0 && v.caHolder == "": // begun: masters with etcd's initial-cluster settings
		return Result{}, fmt.Errorf("a cluster was begun on %s, but no master holds all of its keys: run `drover reset %s` and begin again",
			all(v.begun), strings.Join(v.begun, " "))
	case len(v.others) > 0: // masters in begun whose keys differ from caHolder's
		return Result{}, fmt.Errorf("a cluster was begun on %s, but not with the keys that %s holds: run `drover reset %s` and begin again",
			all(v.others), v.caHolder, strings.Join(v.others, " "))
	case v.caHolder != "":
		return Result{Beginning, v.caHolder}, nil
	}
	// Incomplete trust bundles may exist. No etcd has started with them, so they are overwritten.
	return Result{Phase: New}, nil
}

package assess

import (
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// Result is the observed state of a cluster, with the conclusions from comparing it to the inventory:
// versions, membership changes, warnings, and reasons to refuse changes.
type Result struct {
	// Cluster is the inventory, with the cluster's current versions where the inventory sets none.
	Cluster   *inventory.Cluster
	Selection observed.Selection // the hosts that the command affects, and how
	State     *observed.State    // what was read from the hosts, the API and etcd
	// Unreachable has the error of each selected host that could not be probed, or is left out (observed.LeftOutError).
	Unreachable map[string]error

	Kept          desired.Kept      // hosts and BGP passwords that stay although the inventory omits them
	Joining       []cluster.Machine // masters that become etcd members; see desired.Joins
	StaleLearners []etcd.Member     // etcd learners left by an interrupted run; removed before a master joins

	Warnings []string
	Unseen   []string // the warnings about parts of the cluster that could not be observed
	Waiting  []string // the warnings about a pending upgrade or change of a BGP password
	Faults   []string // the warnings about settings of others that harm the cluster, each with its fix
	// Outages are those of Faults that clients of the BIG-IPs notice now. Risks are those that only take a protection away.
	Outages, Risks []string

	// Refusals are the reasons why drover would not change the cluster. They and CannotPlan are set only with
	// Request.Inspect; otherwise they are returned as errors.
	Refusals   diag.Problems
	CannotPlan error // why the cluster cannot be compared with the inventory
}

// Request is the input of Observation, Hosts and AsItIs.
type Request struct {
	Cluster   *inventory.Cluster
	Selection observed.Selection
	State     *observed.State
	// Inspect collects refusals in the result instead of failing, for read-only commands.
	Inspect bool
	// Health means that State was collected with observed.Request.Health. Ages are counted up to Now.
	Health bool
	Now    time.Time
	// Renderable is called once the component versions are known. It returns an error if something is missing
	// that the desired resources need for these versions.
	Renderable func(Result) error
}

// assessor builds a Result.
type assessor struct {
	Result
	inspect bool
}

// Observation checks the observed state of a cluster against the inventory. It returns an error if changing
// the hosts would be unsafe or unsupported.
func Observation(r Request) (Result, error) {
	a := newAssessor(r)
	if err := a.checkHosts(r.Renderable); err != nil {
		return Result{}, err
	}
	if err := a.checkMembers(); err != nil {
		return Result{}, err
	}
	if !r.Inspect { // an inspection ranks these faults itself
		if err := refuseWhileDiffering(a.Result); err != nil {
			return Result{}, err
		}
		if members := r.State.Etcd.Agreement; members.Differs() && r.State.KeysDiffer() { // each side may need its own keys
			return Result{}, a.refuseOtherKeys(members)
		}
		if err := a.requireAPI(); err != nil {
			return Result{}, fleet.WithUnreachable(a.Unreachable, err)
		}
		for _, f := range a.EtcdFaults(r.State.Etcd.Agreement) {
			a.Faults = append(a.Faults, diag.FixInline.Join(f.Text, f.Fix))
		}
	}
	a.warn()
	if r.Health {
		a.findHealthFaults(r.Now)
	}
	return a.Result, nil
}

// Hosts is the part of Observation that needs neither the API nor a quorum: whose the hosts are, their versions and
// their settings. It does not look at the cluster's members, nor at an unfinished recovery.
func Hosts(r Request) (Result, error) {
	a := newAssessor(r)
	if err := a.checkHosts(r.Renderable); err != nil {
		return Result{}, err
	}
	if err := a.requireIdentity(); err != nil {
		return Result{}, err
	}
	a.warn()
	return a.Result, nil
}

// AsItIs takes the hosts and the cluster in any state, and warns of what could not be read. It refuses only what must
// not be done while etcd's members differ.
func AsItIs(r Request) (Result, error) {
	a := newAssessor(r)
	a.warnOfCluster()
	return a.Result, refuseWhileDiffering(a.Result)
}

func newAssessor(r Request) *assessor {
	a := &assessor{Result{Cluster: r.Cluster, Selection: r.Selection, State: r.State, Unreachable: map[string]error{}}, r.Inspect}
	for _, h := range r.Selection.Hosts {
		if why := r.State.Unreachable[h.Name]; why != nil {
			a.Unreachable[h.Name] = why
		}
	}
	return a
}

// checkHosts leaves out the hosts that must not be used, determines the component versions, and returns the first
// reason to refuse changes. When inspecting, a.refuse records such a reason and returns nil, so the checks continue.
func (a *assessor) checkHosts(renderable func(Result) error) (err error) {
	leaveOutLost(&a.Result)
	if err := leaveOutUnusable(&a.Result); err != nil {
		return err
	}
	if a.Cluster, err = a.keptVersions(); err != nil {
		return err
	}
	a.keepRecipients()
	a.warnOfFingerprint()
	a.CannotPlan = renderable(a.Result)
	// Refuse changes that drover cannot make to the hosts, such as that of an immutable setting.
	if err := a.refuse(identity.Refused(a.Cluster, a.State.Probes)); err != nil {
		return fleet.WithUnreachable(a.Unreachable, err)
	}
	// CannotPlan may ask the operator to pin a version in the artifacts lock file. It is returned after the check
	// above, so that the operator does not do that for an inventory that is refused anyway.
	if a.inspect {
		return nil
	}
	return a.CannotPlan
}

// checkMembers determines the cluster's members, and returns the first reason to refuse changes.
func (a *assessor) checkMembers() error {
	if err := a.refuse(checkRecovery(&a.Result)); err != nil {
		return err
	}
	if err := a.requireIdentity(); err != nil {
		return err
	}
	if err := a.refuse(a.discoverMembers()); err != nil {
		return fleet.WithUnreachable(a.Unreachable, err)
	}
	return nil
}

// warn adds the warnings and faults that stop no run.
func (a *assessor) warn() {
	a.warnOfNotReset()
	warnOfMoves(&a.Result)
	a.warnOfExcluded()
	a.warnOfPeerings()
	a.warnOfRegistries()
	warnOfRotations(&a.Result)
	a.findFaults()
}

// warnUnobserved warns that a part of the cluster could not be observed.
func (a *assessor) warnUnobserved(why string) {
	a.Warnings, a.Unseen = append(a.Warnings, why), append(a.Unseen, why)
}

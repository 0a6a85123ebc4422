package resource

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/artifact/fanout"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// Resource is something whose state drover observes and changes, such as a file, a systemd unit or an API
// object.
type Resource interface {
	// Item returns the wanted state for the plan. It does no I/O and has no side effects.
	Item() plan.Item
	// Scope returns what Observe reads on the item's host.
	Scope() probe.Scope
	// Observe returns the current state. It changes nothing.
	Observe(ctx context.Context, seen Observation) (plan.State, error)
	// Apply establishes the wanted state. It is only called for a pending change.
	Apply(ctx context.Context, w Env, c plan.Change) error
}

// FileSet is a resource that consists of files only. Files that are due on a host at the same time
// are written with one command.
type FileSet interface {
	Resource
	// Files returns the files to write, in order.
	Files(c plan.Change) ([]host.File, error)
}

// SelfVerified is a resource whose Apply verifies its own result. The engine does not observe it again.
type SelfVerified interface {
	Resource
	VerifiedByApply()
}

// Disruptable is a resource that may only be disrupted while enough replicas of it are healthy.
type Disruptable interface {
	Resource
	// CanDisrupt returns nil if the resource may be disrupted now. Otherwise the error says which
	// replicas are missing. It changes nothing.
	CanDisrupt(ctx context.Context, w Env) error
	// OutOfService reports whether the resource was out of service when it was observed, so that a change
	// disrupts nothing.
	OutOfService(before plan.State) bool
}

// RampsUp reports whether r may be changed on several hosts at once after it has succeeded on the first host.
func RampsUp(r Resource) bool {
	u, ok := r.(interface{ RampsUp() bool })
	return ok && u.RampsUp()
}

// InTurn decides when to write an input, a file or binary that only this systemd unit reads, in a rolling change.
// True means only when the rollout reaches the unit's host; false means on all hosts at once. It is true for
// binaries, and for all inputs of a unit that RampsUp. Other files of quorum members are written at once, because
// the members need each other to start, and so all need their new certificates.
func InTurn(unit, input Resource) bool {
	_, program := input.(Artifact)
	return program || RampsUp(unit)
}

// write writes the files of a single FileSet.
func write(ctx context.Context, w Env, r FileSet, c plan.Change) error {
	files, err := r.Files(c)
	if err != nil {
		return err
	}
	h, err := w.Host(r.Item().ID.Host())
	if err != nil {
		return err
	}
	return h.WriteFiles(ctx, files)
}

// Observation is the input of Resource.Observe: the facts collected from each host, and access to the cluster.
type Observation struct {
	Hosts map[string]probe.Snapshot
	// Cluster is a client of the cluster. It returns ErrNoCluster while there is none.
	Cluster *cluster.Client
}

// Env gives a change access to hosts and the cluster. Only the engine creates one.
type Env struct {
	Hosts   map[string]host.Writer
	Cluster *cluster.Client
	// Secrets returns a reader of a host for commands that print secrets. It fails if sudo there would log them.
	Secrets func(ctx context.Context, name string) (host.Reader, error)
	// Releases sends release files to hosts that do not download them.
	Releases *artifact.Store
	// Peers lets hosts share downloads. nil disables sharing.
	Peers *fanout.Peers
	// InlineProbe is a probe to append to the last command of a change. nil means that the host is
	// probed separately.
	InlineProbe *InlineProbe
	// InputsChanged means that this run has changed a file or binary that the resource reads when it starts.
	InputsChanged bool
	// NoWrites returns an error while the API is known to refuse all writes. It is the Obstacle of waits for what
	// only a write brings about, such as a Ready pod. It may be nil.
	NoWrites func(context.Context) error
	// Waiting receives progress messages while a change waits for a condition.
	Waiting func(string)
	// Note receives remarks for the user. It may be nil.
	Note func(string)
}

// AddNote passes a remark for the user to Note.
func (w Env) AddNote(text string) {
	if w.Note != nil {
		w.Note(text)
	}
}

// Host returns the writer of a host.
func (w Env) Host(name string) (host.Writer, error) {
	h, ok := w.Hosts[name]
	if !ok {
		return nil, fmt.Errorf("no connection to %s", name)
	}
	return h, nil
}

// snapshot returns the facts of the host that an ID belongs to.
func (s Observation) snapshot(id plan.ID) (probe.Snapshot, error) {
	snap, ok := s.Hosts[id.Host()]
	if !ok {
		return snap, fmt.Errorf("%s: its host was not probed", id)
	}
	return snap, nil
}

// DigestOf returns a digest of the wanted states of items, such as the inputs with which a unit was
// started.
func DigestOf(items ...plan.Item) string {
	text := make([]byte, 0, 8<<10)
	// Each key and value is prefixed with its length, so that different states cannot yield the same text.
	word := func(w string) {
		text = append(append(strconv.AppendInt(text, int64(len(w)), 10), ':'), w...)
	}
	for _, i := range items {
		text = append(append(text, i.ID.What()...), '\n')
		keys := make([]string, 0, 16) // on the stack: this runs for every resource of every host
		for k := range i.Want {
			keys = append(keys, k)
		}
		slices.Sort(keys)
		for _, k := range keys {
			word(k)
			word(i.Want[k])
		}
	}
	return host.Digest(text)
}

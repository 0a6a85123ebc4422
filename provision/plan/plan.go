package plan

import (
	"fmt"
	"maps"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// ID names a resource, as in "kube-node-1/file:/etc/kubernetes/kubelet.yaml" or
// "cluster/object:BGPPeer/f5-a". The part before the slash is the host, or "cluster".
type ID string

// ClusterHost replaces the host in the IDs of resources that are not on a host.
const ClusterHost = "cluster"

// NewID makes an ID.
func NewID(host, kind, name string) ID { return ID(host + "/" + kind + ":" + name) }

// Host returns the host of the resource, or ClusterHost.
func (id ID) Host() string {
	host, _, _ := strings.Cut(string(id), "/")
	return host
}

// What is the ID without its host: "file:/etc/…".
func (id ID) What() string {
	_, what, _ := strings.Cut(string(id), "/")
	return what
}

// State describes a resource by values that can be compared and shown. It never contains a secret. nil
// means that the resource is absent.
type State map[string]string

// Unknown is the state of a resource that cannot be observed yet, such as an API object before the cluster
// exists.
func Unknown() State { return State{"": unknown} }

// Unseen is the state of a resource that may exist but cannot be observed now, such as an API object while
// no API server answers.
func Unseen() State { return State{"": unseen} }

const unknown, unseen = "known after", "cannot be seen"

// IsUnknown reports whether s is Unknown or Unseen.
func (s State) IsUnknown() bool { return len(s) == 1 && s[""] == unknown || s.isUnseen() }

func (s State) isUnseen() bool { return len(s) == 1 && s[""] == unseen }

// Equal reports whether two states are the same; absent equals only absent.
func (s State) Equal(o State) bool { return (s == nil) == (o == nil) && maps.Equal(s, o) }

// Item is the wanted state of a resource, with its dependencies.
type Item struct {
	ID ID `json:"id"`
	// Needs are the resources that must reach their wanted state before this one is changed.
	Needs []ID `json:"needs,omitempty"`
	// Triggers are resources that this one reads when it starts: a change of one restarts it. They also count
	// as Needs.
	Triggers []ID `json:"triggers,omitempty"`
	// Reflects are resources from which this one is derived: a change to any of them updates this one, even if
	// Want is unchanged. If this item is a Condition, it is waited for again. They also count as Needs.
	Reflects []ID `json:"tells,omitempty"`
	// Serial names a group of items that are updated or restarted one at a time, each healthy before the next
	// begins. Items that are out of service do not wait for their turn.
	Serial string `json:"serial,omitempty"`
	// Want is the state wanted; nil means absent.
	Want State `json:"want"`
	// Content identifies the wanted content where Want does not, as for an API object whose state is just "as
	// wanted". Drift compares it. It is never derived from a secret.
	Content string `json:"content,omitempty"`
	// Condition means that the item is waited for, not changed. Until it is met, its state may differ between
	// observations.
	Condition bool `json:"condition,omitempty"`
	// At is the place in the inventory that asks for the item.
	At *diag.Range `json:"at,omitempty"`
}

// Action is what is done to an item. Change.Reason only explains it to the user.
type Action string

// The actions.
const (
	NoOp    Action = "no-op"
	Create  Action = "create"
	Update  Action = "update"
	Restart Action = "restart" // as wanted, but must read its inputs again
	Delete  Action = "delete"
	Look    Action = "look" // cannot be observed now; the wanted state is applied once that is possible
)

// Change is an item with what is to be done to it.
type Change struct {
	Item
	Action Action `json:"action"`
	Reason string `json:"reason,omitempty"`
	Before State  `json:"before"` // the observed state; nil means absent
	// Details is nil if there are none, and always for NoOp.
	Details *Details `json:"details,omitempty"`
}

// SchemaVersion is the version of a plan's JSON format.
const SchemaVersion = 1

// Plan lists the change for every item, sorted so that dependencies come first.
type Plan struct {
	SchemaVersion int    `json:"schema_version"`
	Cluster       string `json:"cluster"`
	// Standing is the phase of the cluster: "new", "beginning" (an earlier run did not finish the bootstrap) or
	// "existing". UID distinguishes clusters with the same name; a new cluster has none.
	Standing string   `json:"standing"`
	UID      string   `json:"uid,omitempty"`
	Changes  []Change `json:"changes"`
	// ByHand are the BIG-IPs that are configured manually.
	ByHand []ByHand `json:"by_hand,omitempty"`
	// LeftOut are the hosts that the plan should cover, and does not.
	LeftOut []string `json:"-"`
}

// ByHand describes the BGP sessions of a BIG-IP that the operator configures manually. The data comes from the
// hosts' side of the sessions; the BIG-IP's own configuration is never read.
type ByHand struct {
	BigIP string `json:"bigip"`
	// Up are the hosts with an established BGP session, Missing those without. Unreachable hosts are in
	// neither list.
	Up      []string `json:"up"`
	Missing []string `json:"missing"`
	// Enter are the commands to paste on the BIG-IP for the missing sessions.
	Enter []string `json:"enter"`
	// WaitSeconds is how long a run waits for the sessions.
	WaitSeconds int64 `json:"wait_seconds"`
}

// Pending returns the changes whose action is not NoOp.
func (p Plan) Pending() []Change {
	var out []Change
	for _, c := range p.Changes {
		if c.Action != NoOp {
			out = append(out, c)
		}
	}
	return out
}

// Diff compares the wanted items with their observed states. An error indicates a bug in the caller: an item
// that was not observed, a duplicate item, an unknown dependency, or a dependency cycle.
func Diff(cluster string, want []Item, have map[ID]State) (Plan, error) {
	sorted, err := order(want)
	if err != nil {
		return Plan{}, err
	}
	p := Plan{SchemaVersion: SchemaVersion, Cluster: cluster, Changes: make([]Change, 0, len(sorted))}
	changed := map[ID]bool{}
	for _, n := range sorted {
		item := want[n]
		before, seen := have[item.ID]
		if !seen {
			return Plan{}, fmt.Errorf("plan: %s was not observed", item.ID)
		}
		c := compare(item, before, changed)
		if c.Action != NoOp {
			changed[item.ID] = true
		}
		p.Changes = append(p.Changes, c)
	}
	return p, nil
}

// compare decides what is to be done to one item, given its observed state. changed marks the earlier items that
// the plan changes: those among the item's Triggers or Reflects can force a restart or an update.
func compare(item Item, before State, changed map[ID]bool) Change {
	c := Change{Item: item, Before: before, Action: NoOp}
	switch {
	case before.isUnseen():
		c.Action, c.Reason = Look, "cannot be seen now"
	case before.IsUnknown():
		c.Action, c.Reason = Create, "cannot be seen yet"
	case item.Want == nil && before == nil:
	case item.Want == nil:
		c.Action, c.Reason = Delete, "no longer wanted"
	case before == nil:
		c.Action, c.Reason = Create, "absent"
	case !before.Equal(item.Want):
		c.Action, c.Reason = Update, differences(item.Want, before)
	default:
		if t, ok := first(item.Triggers, changed); ok {
			c.Action, c.Reason = Restart, "reads "+t.What()
		} else if t, ok := first(item.Reflects, changed); ok && item.Condition {
			c.Action, c.Reason = Update, "after "+t.What()
		} else if ok {
			c.Action, c.Reason = Update, "reflects "+t.What()
		}
	}
	return c
}

// first returns the first of the given IDs that is marked as changed.
func first(of []ID, changed map[ID]bool) (ID, bool) {
	for _, id := range of {
		if changed[id] {
			return id, true
		}
	}
	return "", false
}

// order returns the indices of items so that each follows what it needs, and otherwise keeps the
// order they were given in.
func order(items []Item) ([]int, error) {
	index := make(map[ID]int, len(items))
	for n, i := range items {
		if _, twice := index[i.ID]; twice {
			return nil, fmt.Errorf("plan: %s is wanted twice", i.ID)
		}
		index[i.ID] = n
	}
	const visiting, done = 1, 2
	mark := make([]byte, len(items))
	sorted := make([]int, 0, len(items))
	var path []ID
	var visit func(n int) error
	visit = func(n int) error {
		i := &items[n]
		switch mark[n] {
		case done:
			return nil
		case visiting:
			return fmt.Errorf("plan: %s needs itself: %v", i.ID, append(path, i.ID))
		}
		mark[n], path = visiting, append(path, i.ID)
		for _, ids := range [...][]ID{i.Needs, i.Triggers, i.Reflects} {
			for _, id := range ids {
				need, ok := index[id]
				if !ok {
					return fmt.Errorf("plan: %s needs %s, which is not wanted", i.ID, id)
				}
				if err := visit(need); err != nil {
					return err
				}
			}
		}
		mark[n], path = done, path[:len(path)-1]
		sorted = append(sorted, n)
		return nil
	}
	for n := range items {
		if err := visit(n); err != nil {
			return nil, err
		}
	}
	return sorted, nil
}

package versions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Request says where `drover upgrade` is to take the cluster.
type Request struct {
	// Back returns to the inventory's versions where they are earlier than the cluster's. If none is, it returns to
	// the versions from before the last upgrade.
	Back bool
	// Via are releases of Kubernetes for the minor versions between the cluster's and the inventory's.
	Via []string
}

// Move is the change of one component's version.
type Move inventory.Upgrade

// Minor reports whether the move is between minor versions of a component that is upgraded one at a time.
func (m Move) Minor() bool { return slices.Contains(order(), m.Component) && !IsPatch(m.From, m.To) }

func (m Move) String() string { return fmt.Sprintf("%s %s → %s", m.Component, m.From, m.To) }

// order returns the order of minor upgrades. Kubernetes is last, because a new one may need newer versions of the others.
// The way back has the reverse order.
func order() []string { return []string{Etcd, Containerd, Calico, Kubernetes} }

// Step is what one upgrade changes: at most one minor version, and any patch releases.
type Step struct {
	Back  bool
	Begun bool // an earlier run of this upgrade has switched some programs
	Moves []Move
	Later []Move // the minor versions that are left to further upgrades, in their order
	// Held are the programs of which each host keeps its version.
	Held []string
}

// Move returns the move of a component, and whether it has one.
func (s Step) Move(component string) (Move, bool) {
	i := slices.IndexFunc(s.Moves, func(m Move) bool { return m.Component == component })
	if i < 0 {
		return Move{}, false
	}
	return s.Moves[i], true
}

// Minor returns the move between minor versions. Its Component is empty if there is none.
func (s Step) Minor() Move {
	if i := slices.IndexFunc(s.Moves, Move.Minor); i >= 0 {
		return s.Moves[i]
	}
	return Move{}
}

// NextStep returns the next upgrade on the way from the versions on the hosts to those of the inventory c, or why there
// is no way. An upgrade that was begun comes first.
func NextStep(c *inventory.Cluster, seen map[string]probe.Snapshot, r Request) (Step, diag.Problems) {
	members := membersOf(c, seen)
	record, parts := recordOn(members), components(c)
	states := make([]state, len(parts))
	for i, part := range parts {
		states[i] = part.stateOn(members, nil)
	}
	step := Step{Back: r.Back}
	var problems diag.Problems
	refuse := func(err *diag.Problem) {
		err.Code, err.At = "upgrade-refused", c.Where.Block.Ptr()
		problems = append(problems, *err)
	}
	if r.Back {
		if err := aimBack(parts, states, record); err != nil {
			refuse(err)
		}
	}
	var minors []Move
	begun := map[string]bool{} // components whose minor upgrade was begun
	for i, part := range parts {
		s := states[i]
		old := s.others(s.target)
		disputed := s.rival != "" && !part.written && !r.Back // Keep reports that
		if s.target == "" || disputed || !part.needsUpgrade(old, s.target) {
			continue
		}
		move := Move{part.name, old[0], s.target}
		if last := old[len(old)-1]; r.Back || minorsBetween(last, s.target) < 0 {
			move.From = last
		}
		if !move.Minor() {
			step.Moves = append(step.Moves, move)
			continue
		}
		way, err := r.way(move, s.newest(), record)
		if err != nil {
			refuse(err)
		}
		minors = append(minors, way...)
		begun[part.name] = !IsPatch(s.running[0], s.newest()) || part.programs == nil && slices.Contains(record.Moves, move)
	}
	rank := func(m Move) int {
		switch at := slices.Index(order(), m.Component); {
		case begun[m.Component]:
			return -1
		case r.Back:
			return len(order()) - at
		default:
			return at
		}
	}
	slices.SortStableFunc(minors, func(a, b Move) int { return cmp.Compare(rank(a), rank(b)) })
	if len(minors) > 0 {
		step.Moves, step.Later = append(minors[:1:1], step.Moves...), minors[1:]
	}
	for i, part := range parts {
		mixed := len(states[i].running) > 1
		if move, moves := step.Move(part.name); moves {
			// Versions also differ if a host has missed an earlier upgrade. A minor version decides alone.
			decides := move == step.Minor() || step.Minor().Component == ""
			step.Begun = step.Begun || decides && (mixed || part.programs == nil) && record.has(move, r.Back)
		} else if mixed || states[i].has != states[i].target {
			step.Held = append(step.Held, part.programs...)
		}
	}
	return step, problems
}

// aimBack sets the target of each state for Request.Back. Components that do not go back get none.
func aimBack(parts []component, states []state, last Record) *diag.Problem {
	const byInventory = "write the version to return to into the inventory, and run this again"
	earlier := make([]bool, len(parts))
	var paused bool
	var waits []string // upgrades that were not begun
	for i, part := range parts {
		s := states[i]
		differs := part.written && part.needsUpgrade(s.others(s.target), s.target)
		move, moved := Step{Moves: last.Moves}.Move(part.name)
		earlier[i], paused = differs && Compare(s.target, s.newest()) < 0, paused || moved && len(s.others(move.To)) > 0
		if differs {
			waits = append(waits, part.name+" "+s.target)
		}
	}
	asked := slices.Contains(earlier, true)
	for i, part := range parts {
		move, _ := Step{Moves: last.Moves}.Move(part.name)
		switch {
		case earlier[i]:
		case asked:
			states[i].target = ""
		case last.Back:
			states[i].target = move.To
		default:
			states[i].target = move.From
		}
	}
	switch {
	case asked || last.Back:
	case last.Number == 0:
		return &diag.Problem{Summary: "the masters know of no upgrade to take back", Fix: byInventory}
	case !paused && len(waits) > 0: // the operator may mean a run that stopped before it had changed anything
		return &diag.Problem{
			Summary: fmt.Sprintf("the upgrade to %s has changed nothing yet, and the one before it has ended: %s", strings.Join(waits, ", "), List(last.Moves)),
			Fix:     "to take that one back, " + byInventory,
		}
	}
	return nil
}

// way divides a move between minor versions into moves of one each. running is the newest version on any host.
func (r Request) way(m Move, running string, last Record) ([]Move, *diag.Problem) {
	apart := minorsBetween(m.From, m.To)
	newest := slices.MaxFunc([]string{m.From, cmp.Or(last.Newest[m.Component], m.From)}, Compare)
	switch {
	case apart < 0 && m.Component == Calico:
		return nil, &diag.Problem{
			Summary: fmt.Sprintf("calico cannot go back from %s to %s: its earlier resource definitions would drop fields of its objects", m.From, m.To),
			Fix:     "stay on " + Minor(m.From) + "; only a backup from before the upgrade has the earlier objects",
		}
	case apart < 0 && !r.Back:
		return nil, &diag.Problem{
			Summary: fmt.Sprintf("the cluster has %s %s, and %s is an earlier minor version", m.Component, m.From, m.To),
			Fix:     "`drover upgrade --back` goes back to it",
		}
	case apart < 0 && minorsBetween(m.To, newest) > 1:
		return nil, &diag.Problem{
			Summary: fmt.Sprintf("%s cannot go back to %s: it may not read what %s has written", m.Component, m.To, newest),
			Fix:     "go back by one minor version at most",
		}
	}
	var way []Move
	if apart > 0 && minorsBetween(m.From, running) > 0 { // hosts that were left behind catch up first, however far that is
		if IsPatch(running, m.To) {
			return []Move{m}, nil
		}
		way, m.From = []Move{{m.Component, m.From, running}}, running
	}
	for minorsBetween(m.From, m.To) > 1 {
		i := slices.IndexFunc(r.Via, func(v string) bool { return m.Component == Kubernetes && minorsBetween(m.From, v) == 1 })
		if i < 0 {
			fix := "write the next minor version into the inventory, and upgrade to that first"
			if m.Component == Kubernetes {
				fix += "; or name a release of each minor version in between with --via"
			}
			return nil, &diag.Problem{Summary: fmt.Sprintf("%s is upgraded by one minor version at a time, and %s is not the next after %s", m.Component, m.To, m.From), Fix: fix}
		}
		way, m.From = append(way, Move{m.Component, m.From, r.Via[i]}), r.Via[i]
	}
	return append(way, m), nil
}

// List returns moves as text.
func List(moves []Move) string {
	words := make([]string, len(moves))
	for i, m := range moves {
		words[i] = m.String()
	}
	return strings.Join(words, ", ")
}

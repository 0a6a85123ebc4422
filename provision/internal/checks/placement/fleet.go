package placement

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// fleet is the fixed list of nodes in a simulation, with lookup tables. A node is identified by its index.
// Nodes are in the scheduler's order: round-robin across failure domains. Nodes that have the same taints and
// labels, apart from the host name, form a "kind", so that selectors are evaluated once per kind.
type fleet struct {
	nodes   []Node
	objects []*corev1.Node // by node: what selectors are matched against
	index   map[string]int32
	kind    []int32              // by node: index into kinds
	kinds   []int32              // by kind: the index of a representative node
	domains map[string][]int32   // nodes by failure domain
	topos   map[string]*topology // by label key; filled on demand
}

// topology groups the nodes by their value of one label. The distinct values are numbered from 0.
type topology struct {
	value   []int32 // by node; -1 if it lacks the label
	values  int     // number of distinct values
	key     string  // the label
	perHost bool    // for the host name label, the scheduler counts the node's own pods
}

func newFleet(nodes []Node) *fleet {
	f := &fleet{index: make(map[string]int32, len(nodes)), topos: map[string]*topology{}}
	byDomain := map[string][]Node{}
	for i := range nodes {
		domain, _ := nodes[i].label(LabelDomain)
		byDomain[domain] = append(byDomain[domain], nodes[i])
	}
	names := sorted(byDomain)
	for row := 0; len(f.nodes) < len(nodes); row++ {
		for _, name := range names {
			if row < len(byDomain[name]) {
				f.nodes = append(f.nodes, byDomain[name][row])
			}
		}
	}
	kinds := map[string]int32{}
	f.domains = map[string][]int32{}
	for i := range f.nodes {
		n := &f.nodes[i]
		f.domains[n.domain()] = append(f.domains[n.domain()], int32(i))
		f.index[n.Name] = int32(i)
		f.objects = append(f.objects, n.object())
		key := kindKey(n)
		kind, known := kinds[key]
		if !known {
			kind = int32(len(f.kinds))
			kinds[key], f.kinds = kind, append(f.kinds, int32(i))
		}
		f.kind = append(f.kind, kind)
	}
	return f
}

// kindKey returns the same text for nodes that accept the same pods, except for pods that select a
// host by name.
func kindKey(n *Node) string {
	var b strings.Builder
	add := func(parts ...string) {
		for _, p := range parts {
			b.WriteString(p)
			b.WriteByte(0)
		}
	}
	for _, key := range sorted(n.Labels) {
		if key != LabelHost {
			add(key, n.Labels[key])
		}
	}
	add("", n.Domain)
	for _, t := range n.taints() {
		add(t.Key, t.Value, string(t.Effect))
	}
	return b.String()
}

// topology returns the topology of a label, which is computed once.
func (f *fleet) topology(key string) *topology {
	if t := f.topos[key]; t != nil {
		return t
	}
	t := &topology{key: key, perHost: key == LabelHost, value: make([]int32, len(f.nodes))}
	seen := map[string]int32{}
	for i := range f.nodes {
		value, ok := f.nodes[i].label(key)
		if !ok {
			t.value[i] = -1
			continue
		}
		id, known := seen[value]
		if !known {
			id = int32(len(seen))
			seen[value] = id
		}
		t.value[i] = id
	}
	t.values = len(seen)
	f.topos[key] = t
	return t
}

// work is a workload with its selectors, tolerations and spread rules evaluated against the fleet.
type work struct {
	*Workload
	admits     []bool  // by kind of node: its labels match and its taints are tolerated
	selects    []bool  // by kind of node: its labels match
	avoids     []int32 // by kind of node: how many of its PreferNoSchedule taints are not tolerated
	hasAvoided bool    // some kind has PreferNoSchedule taints that are not tolerated
	byName     []bool  // by node: the selector matches; only set if it uses node names, and selects is then all true
	hard       []rule  // topology spread constraints with DoNotSchedule
	soft       []rule  // those with ScheduleAnyway, or else the scheduler's defaults
	ownRules   bool    // the workload has constraints of its own, so the defaults do not apply
	// scored are the requests used for scoring nodes, with the scheduler's defaults in place of zero values.
	scored Resources
}

// rule is a topology spread constraint: one of the workload's, or a default of the scheduler.
type rule struct {
	*topology
	maxSkew, minDomains int
	honorTaints         bool
}

func (f *fleet) work(w *Workload) *work {
	out := &work{Workload: w, ownRules: len(w.Spread) > 0, scored: w.Requests}
	if out.scored.CPU == 0 {
		out.scored.CPU = 100
	}
	if out.scored.Memory == 0 {
		out.scored.Memory = 200 << 20
	}
	selects := w.selector()
	if w.selectsByName() {
		out.byName = make([]bool, len(f.nodes))
		for n, object := range f.objects {
			out.byName[n] = selects(object)
		}
	}
	for _, n := range f.kinds {
		taints := f.nodes[n].taints()
		selected := out.byName != nil || selects(f.objects[n])
		avoid := int32(w.untolerated(taints, PreferNoSchedule))
		out.selects = append(out.selects, selected)
		out.admits = append(out.admits, selected && w.untolerated(taints, NoSchedule, NoExecute) == 0)
		out.avoids = append(out.avoids, avoid)
		out.hasAvoided = out.hasAvoided || avoid > 0
	}
	if !w.DaemonSet {
		f.rules(out)
	}
	return out
}

// rules sets w.hard and w.soft.
func (f *fleet) rules(w *work) {
	if len(w.Spread) == 0 { // the default rules of the scheduler for the pods of a controller
		w.soft = []rule{{topology: f.topology(LabelHost), maxSkew: 3}, {topology: f.topology(LabelDomain), maxSkew: 5}}
		return
	}
	for _, s := range w.Spread {
		r := rule{topology: f.topology(s.Over), maxSkew: cmp.Or(s.MaxSkew, 1), minDomains: s.MinDomains, honorTaints: s.HonorTaints}
		if s.Hard {
			w.hard = append(w.hard, r)
		} else {
			w.soft = append(w.soft, r)
		}
	}
}

// admitted reports whether a node accepts the pods of a workload, regardless of free resources.
func (f *fleet) admitted(w *work, n int32) bool {
	return w.admits[f.kind[n]] && w.named(n)
}

// selected reports whether a node has the labels that a workload selects.
func (f *fleet) selected(w *work, n int32) bool {
	return w.selects[f.kind[n]] && w.named(n)
}

// named reports whether node n matches a selector that uses node names. It is true for all other selectors.
func (w *work) named(n int32) bool { return w.byName == nil || w.byName[n] }

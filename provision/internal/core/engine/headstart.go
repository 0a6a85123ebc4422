package engine

import (
	"sync"
	"time"

	"github.com/droverctl/drover/provision/plan"
)

// headStart is the longest time for which large changes (downloads) on the critical path run alone, before the
// other large changes start. The limit keeps a slow mirror from delaying the others indefinitely.
const headStart = 10 * time.Second

// commonConditions returns the cluster-wide conditions that most hosts wait for, such as an API that answers. A
// node here is a pending change in the plan's dependency graph.
func (r *run) commonConditions() []*node {
	var out []*node
	for _, n := range r.nodes {
		if !n.change.Condition || n.change.ID.Host() != plan.ClusterHost {
			continue
		}
		waiting := map[string]bool{}
		walk([]*node{n}, func(n *node) []*node { return n.dependents }, func(n *node) { waiting[n.change.ID.Host()] = true })
		if len(waiting) > len(r.hostSlots)/2+1 { // hostSlots has one entry for each host with changes
			out = append(out, n)
		}
	}
	return out
}

// walk visits each reachable node once.
func walk(from []*node, next func(*node) []*node, visit func(*node)) {
	seen := map[*node]bool{}
	for len(from) > 0 {
		n := from[len(from)-1]
		from = from[:len(from)-1]
		if !seen[n] {
			seen[n] = true
			visit(n)
			from = append(from, next(n)...)
		}
	}
}

// giveHeadStart prioritizes the large changes that the commonConditions depend on. In a new cluster these are
// the downloads of etcd and the API server, which all hosts wait for. r.headStartOver is closed when they have
// ended, or after headStart.
func (r *run) giveHeadStart() {
	var leading []*node
	walk(r.commonConditions(), func(n *node) []*node { return append(n.needs[:len(n.needs):len(n.needs)], n.after...) }, func(n *node) {
		if r.isLarge(n.change.ID) {
			n.headStart = true
			leading = append(leading, n)
		}
	})
	r.headStartOver = make(chan struct{})
	if len(leading) == 0 {
		close(r.headStartOver)
		return
	}
	over := sync.OnceFunc(func() { close(r.headStartOver) })
	late := time.AfterFunc(headStart, over)
	var ended sync.WaitGroup
	for _, n := range leading {
		ended.Add(1)
		n.onEnd = ended.Done
	}
	r.wg.Go(func() {
		ended.Wait()
		late.Stop()
		over()
	})
}

// largePerHost is the number of large changes that run on a host at once: one downloads while another one
// unpacks.
const largePerHost = 2

// isLarge reports whether a change takes long because of the size of its data.
func (r *run) isLarge(id plan.ID) bool {
	l, ok := r.Resources[id].(interface{ Large() bool })
	return ok && l.Large()
}

// waitsForHeadStart reports whether a change must wait until the head start is over.
func (r *run) waitsForHeadStart(n *node) bool {
	if n.headStart || !r.isLarge(n.change.ID) {
		return false
	}
	select {
	case <-r.headStartOver:
		return false
	default:
		return true
	}
}

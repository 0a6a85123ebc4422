package remove

import "slices"

// waves splits the nodes to replace into groups that are drained one after the other, such that each group's
// pods fit on the remaining nodes. It returns a single group if all pods fit at once, if --without-room is
// set, or if even one node's pods do not fit. In the last case the plan reports a problem and is not run.
func (r *removing) waves() [][]string {
	if len(r.Names) < 2 {
		return nil
	}
	if r.fits(r.Names) { // the usual case, which needs only one scheduling simulation
		return [][]string{r.Names}
	}
	all := waves(r.Names, r.fits)
	// The room that is missing may be that of nodes whose replacement was interrupted. They run no pods, so they go
	// first. Each later wave is checked when its turn comes.
	load := r.pods.Load
	var idle, busy []string
	for _, name := range r.Names {
		if load.Held(name) || !load.KubeletAlive(name) {
			idle = append(idle, name)
		} else {
			busy = append(busy, name)
		}
	}
	if len(all) > 1 || len(idle) == 0 {
		return all
	}
	return append([][]string{idle}, waves(busy, func(wave []string) bool { return len(wave) == 1 || r.fits(wave) })...)
}

// fits reports whether the named nodes can be out of service at the same time: their pods fit elsewhere, and
// another node still announces the Services. Nodes without a kubelet heartbeat run no pods and are ignored.
func (r *removing) fits(names []string) bool {
	alive := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !r.pods.Load.KubeletAlive(name) })
	return len(alive) == 0 || len(r.noRoom(alive)) == 0
}

// waves splits names, in their order, into as few groups as possible for which fit returns true. If a single name
// does not fit, it returns all names as one group.
func waves(names []string, fit func([]string) bool) [][]string {
	var out [][]string
	for _, name := range names {
		if !fit([]string{name}) {
			return [][]string{names}
		}
		last := len(out) - 1
		if last >= 0 && fit(append(slices.Clone(out[last]), name)) {
			out[last] = append(out[last], name)
			continue
		}
		out = append(out, []string{name})
	}
	return out
}

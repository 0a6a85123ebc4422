package remove

import "slices"

// waves splits the nodes to replace into groups whose pods fit on the other nodes. There is a single group
// if all fit at once, with --without-room, or if one node does not fit even alone. In the last case the
// plan has a problem and nothing is started.
func (r *removing) waves() [][]string {
	if len(r.Names) < 2 {
		return nil
	}
	if r.fits(r.Names) { // the usual case, for the cost of one placement
		return [][]string{r.Names}
	}
	return waves(r.Names, r.fits)
}

// fits reports whether nodes can be out of service at the same time. Dead nodes run no pods and are
// ignored.
func (r *removing) fits(names []string) bool {
	alive := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !r.in.Observed.API.Load.KubeletAlive(name) })
	return len(alive) == 0 || len(r.noRoom(alive)) == 0
}

// waves splits names, in their order, into as few groups as possible that each fit.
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

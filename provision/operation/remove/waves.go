package remove

import "slices"

// waves are the nodes to be replaced in the parts in which they can be out of service at
// once: what runs on those of a part finds room on all others, by what it asks for. They
// are one part when all can, when it was said to do without room, and when one can not
// even be alone: then there is an objection to it, and nothing is begun.
func (r *removing) waves() [][]string {
	if len(r.Names) < 2 {
		return nil
	}
	if r.fits(r.Names) { // the usual case, for the cost of one placement
		return [][]string{r.Names}
	}
	return waves(r.Names, r.fits)
}

// fits reports whether nodes can be out of service at once. What the dead have had is
// theirs no more.
func (r *removing) fits(names []string) bool {
	alive := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !r.in.Observed.API.Load.KubeletAlive(name) })
	return len(alive) == 0 || len(r.noRoom(alive)) == 0
}

// waves are parts of names that fit, as few as their order lets there be.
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

package lbconfig

// MayDrain reports whether the members of a pool that are on drained nodes may all drain at once: if at least as many
// serve on. Otherwise they go one by one as their pods are evicted, which disruption budgets limit. The controller
// acts on this, and `drover node drain` waits by it.
func MayDrain(leaving, staying int) bool { return staying > 0 && staying >= leaving }

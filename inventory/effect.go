package inventory

import "strings"

// Effect is what happens to a running cluster when an attribute changes.
type Effect struct {
	Fixed    bool     // the attribute cannot be changed once the cluster exists
	Restarts []string // the systemd services and pod workloads that a change restarts
}

// Effects returns the effect of each attribute of the inventory, as the grammar documents it. A test compares that
// with what drover really restarts. The keys are paths: "cluster.api.port" is the attribute port of the block api
// in the block cluster.
func Effects() map[string]Effect {
	all := map[string]Effect{}
	var walk func(in string, s blockSpec)
	walk = func(in string, s blockSpec) {
		for _, a := range s.attrs {
			e := Effect{Fixed: a.fixed}
			if a.restarts != "" {
				e.Restarts = strings.Split(a.restarts, ", ")
			}
			all[in+a.name] = e
		}
		for _, b := range s.blocks {
			walk(in+b.kind+".", b)
		}
	}
	walk("", rootSpec)
	return all
}

package cli

import (
	"math"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// whatIfFlags are the flags of `drover capacity` that describe hypothetical changes.
type whatIfFlags struct {
	addNodes     int
	like, grow   string   // the node that added nodes are copies of; the factor for the number of pods
	remove, lose []string // hosts that are removed; failure domains that are down
	workloads    []string // additional workloads, as NAME=REPLICAS,CPU,MEMORY
}

func (w *whatIfFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&w.addNodes, "add-nodes", 0, "suppose this many additional kube-nodes; needs --like")
	f.StringVar(&w.like, "like", "", "the kube-node that is the model for added nodes, and for the estimate of how many fit")
	f.StringArrayVar(&w.remove, "remove", nil, "suppose that a host is removed; may be repeated")
	f.StringArrayVar(&w.lose, "lose", nil, "suppose that all hosts of a failure domain are down; may be repeated")
	f.StringArrayVar(&w.workloads, "workload", nil, "suppose a declared workload, as NAME=REPLICAS,CPU,MEMORY; may be repeated")
	f.StringVar(&w.grow, "grow", "", "multiply the declared and running pods by this factor")
}

// maxWhatIf is the upper limit of --add-nodes and --grow.
const maxWhatIf = 5000

// read validates the flags and returns the changes that the capacity checks are to assume.
func (w *whatIfFlags) read(c *cobra.Command) (readiness.CapacityWhatIf, error) {
	out := readiness.CapacityWhatIf{AddNodes: w.addNodes, Like: w.like, Remove: w.remove, Lose: w.lose}
	if c.Flags().Changed("add-nodes") {
		switch {
		case w.addNodes < 1 || w.addNodes > maxWhatIf:
			return out, usageError("--add-nodes %d: use 1 to %d", w.addNodes, maxWhatIf)
		case w.like == "":
			return out, usageError("--add-nodes needs --like HOST: a kube-node that the new ones are like")
		}
	}
	if c.Flags().Changed("grow") {
		n, err := strconv.ParseFloat(w.grow, 64)
		if err != nil || math.IsNaN(n) || n <= 0 || n > maxWhatIf {
			return out, usageError("--grow %q: use a number above 0 and up to %d, such as 1.5", w.grow, maxWhatIf)
		}
		out.Grow = n
	}
	for _, text := range w.workloads {
		load, err := inventory.ParseWorkload(text)
		if err != nil {
			return out, usageError("--workload: %w", err)
		}
		out.Workloads = append(out.Workloads, load)
	}
	return out, nil
}

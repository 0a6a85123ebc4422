package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// harm ranks a problem. The lowest value is listed first: the worst, but a cause before its effects.
type harm int

const (
	harmCause   harm = iota + 1 // a master's disk, link, certificate or hanging unit, which explains the state of etcd or the API
	harmQuorum                  // etcd has no quorum, or no master is left
	harmAPI                     // nothing in the cluster can be changed
	harmRefused                 // `drover apply` refuses to run, and so mends none of the problems below
	harmMember                  // etcd works, but is closer to the loss of its quorum
	harmHost                    // a host does not do its work
	harmClients                 // requests through the BIG-IPs fail
	harmEffect                  // something fails on a host, and a problem above may be why
	harmRoutes                  // a BGP session or a route is missing; other routes may serve
	harmLater                   // all works now, but that ends, or a protection is missing
	harmDrift                   // the cluster is not as the inventory says
)

// problem is one thing that is wrong, and what to do about it.
type problem struct {
	harm harm
	text string
	fix  string // empty if text has it
}

// problems collects problems. Among those of the same harm, add causes before their effects.
type problems []problem

func (ps *problems) add(h harm, fix, format string, args ...any) {
	*ps = append(*ps, problem{h, fmt.Sprintf(format, args...), fix})
}

// adopt adds a message of another package. fix is used unless the message has its own.
func (ps *problems) adopt(h harm, fix, message string) {
	if diag.HasFix(message) {
		fix = ""
	}
	*ps = append(*ps, problem{h, message, fix})
}

// lines returns each problem with its fix, the worst first. It is not nil.
func (ps problems) lines() []string {
	out := []string{}
	for _, p := range slices.SortedStableFunc(slices.Values(ps), func(a, b problem) int { return cmp.Compare(a.harm, b.harm) }) {
		out = append(out, diag.FixInline.Join(p.text, p.fix))
	}
	return out
}

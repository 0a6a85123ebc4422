package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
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
	// after names what may have caused it, the likeliest first: hosts, "etcd", "API" or anything, separated by spaces. If
	// that has a problem, this one stands below it, without its own fix.
	after string
}

// problems collects problems. Among those of the same harm, add causes before their effects.
type problems []problem

func (ps *problems) add(h harm, fix, format string, args ...any) {
	*ps = append(*ps, problem{harm: h, text: fmt.Sprintf(format, args...), fix: fix})
}

// adopt adds a message of another package. fix is used unless the message has its own.
func (ps *problems) adopt(h harm, fix, message string) {
	if diag.HasFix(message) {
		fix = ""
	}
	*ps = append(*ps, problem{harm: h, text: message, fix: fix})
}

// follows marks the problem that was added last as an effect: see problem.after.
func (ps problems) follows(causes ...string) { ps[len(ps)-1].after = strings.Join(causes, " ") }

const anything = "*"

// isAbout reports whether the problem's text begins with that subject, alone or in a list.
func (p problem) isAbout(subject string) bool {
	start, _, _ := strings.Cut(p.text, ":")
	return subject == anything || slices.Contains(strings.Fields(strings.ReplaceAll(start, ",", " ")), subject)
}

// effectLabel begins a line that says what follows from the problem above it.
const effectLabel = "and so: "

// lines returns each problem with its fix and its effects, the worst first. It is not nil.
func (ps problems) lines() []string {
	sorted := slices.SortedStableFunc(slices.Values(ps), func(a, b problem) int { return cmp.Compare(a.harm, b.harm) })
	root := make([]int, len(sorted)) // the problem that each stands below, or itself
	effects := map[int][]string{}
	for i, p := range sorted {
		root[i] = i
		for subject := range strings.FieldsSeq(p.after) {
			if cause := slices.IndexFunc(sorted[:i], func(c problem) bool { return c.harm < harmLater && c.isAbout(subject) }); cause >= 0 {
				root[i] = root[cause]
				effects[root[i]] = append(effects[root[i]], effectLabel+p.text)
				break
			}
		}
	}
	out := []string{}
	for i, p := range sorted {
		if root[i] == i {
			out = append(out, strings.Join(append([]string{diag.FixInline.Join(p.text, p.fix)}, listing.First(effects[i], 2*maxCauses)...), "\n"))
		}
	}
	return out
}

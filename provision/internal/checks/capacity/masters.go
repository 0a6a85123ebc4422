package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/listing"
)

// masterCount checks the number of masters: etcd needs a majority of its members.
func masterCount(c *inventory.Cluster) []Check {
	n := len(c.KubeMasters)
	status, fix := Pass, ""
	switch {
	case n == 1:
		status, fix = Warn, "use 3 masters where the cluster must survive the loss of one"
	case n == 2:
		status, fix = Fail, "use 1 or 3 masters: with 2, the loss of either stops the cluster"
	case n > 7:
		status, fix = Warn, "use at most 7 masters: each write waits for more than half of them"
	case n%2 == 0:
		status, fix = Warn, fmt.Sprintf("use %d or %d masters: an even number survives no more than one less", n-1, n+1)
	}
	return []Check{Check{
		ID: "master-count", At: c.Where.At("masters").Ptr(),
		Measured:  fmt.Sprintf("%s, %d may fail", listing.Count(n, "master"), (n-1)/2),
		Threshold: "3, 5 or 7",
	}.judged(status, fix)}
}

// quorumDomain checks that etcd keeps its quorum after losing as many failure domains (such as racks) as the
// inventory tolerates, taking those with the most masters. down lists domains that are assumed to have failed
// already; they are lost in addition.
func quorumDomain(c *inventory.Cluster, down []string) []Check {
	n := len(c.KubeMasters)
	if n < 3 && len(down) == 0 { // no loss is survived, which masterCount reports
		return nil
	}
	domains := map[string]int{} // number of masters by failure domain
	without := 0                // masters that have no failure domain
	for _, h := range c.KubeMasters {
		if h.FailureDomain == "" && !slices.Contains(down, domainOf(h)) {
			without++
			continue
		}
		domains[domainOf(h)]++
	}
	lose := c.Capacity.Tolerate
	for _, d := range down {
		lose += min(1, domains[d])
	}
	// Unless a domain is already down, check the loss of at least one, even if the inventory tolerates none.
	if lose = max(lose, 1-len(down)); n < 3 && lose == 0 {
		return nil
	}
	names := slices.SortedFunc(maps.Keys(domains), func(a, b string) int {
		return cmp.Or(cmp.Compare(rank(down, a), rank(down, b)), cmp.Compare(domains[b], domains[a]), cmp.Compare(a, b))
	})
	worst, lost := names[:min(lose, len(names))], 0
	for _, name := range worst {
		lost += domains[name]
	}
	limit := (n - 1) / 2 // the most members that etcd can lose
	check := Check{
		ID: "quorum-domain", At: c.Where.At("masters").Ptr(), weight: float64(lost - limit),
		Measured:  fmt.Sprintf("%d of %d masters in %s", lost, n, list(worst, "failure domain")),
		Threshold: fmt.Sprintf("%d", limit),
		Formula:   fmt.Sprintf("masters in the largest %s ≤ ⌊(masters − 1) / 2⌋", listing.Count(lose, "failure domain")),
	}
	for _, h := range c.KubeMasters {
		if len(worst) > 0 && h.FailureDomain == worst[0] {
			check.At = h.Where.At("failure_domain").Ptr()
		}
	}
	if lost > limit {
		status := Fail
		if c.Capacity.Tolerate == 0 && len(down) == 0 { // the inventory does not require surviving a loss
			status = Warn
		}
		return []Check{check.judged(status, "spread the masters over more failure domains")}
	}
	if without > 0 {
		check.Measured += fmt.Sprintf(", %d without one", without)
		if len(worst) == 0 {
			check.Measured = fmt.Sprintf("%d of %d masters without a failure domain", without, n)
		}
		return []Check{check.judged(Warn, "give every master its failure_domain: the hypervisor, rack or zone that fails as a whole")}
	}
	return []Check{check.judged(Pass, "")}
}

// rank is a sort key that puts the failure domains that are assumed to be lost first.
func rank(down []string, domain string) int {
	if slices.Contains(down, domain) {
		return 0
	}
	return 1
}

// failureDomains warns about nodes without a failure domain, because losses cannot be computed for them.
func failureDomains(c *inventory.Cluster) []Check {
	if c.Capacity.Tolerate == 0 || len(c.KubeNodes) == 0 {
		return nil
	}
	check := Check{
		ID: "failure-domains", At: c.Capacity.Where.At("tolerate").Ptr(),
		Threshold: "0 without one",
	}
	without := 0
	for _, h := range c.KubeNodes {
		if h.FailureDomain != "" {
			continue
		}
		if without == 0 {
			check.At = h.Where.Block.Ptr()
		}
		without++
	}
	check.Measured = fmt.Sprintf("%d of %s without a failure domain", without, listing.Count(len(c.KubeNodes), "node"))
	return []Check{check.judged(grade(int64(without), 0, int64(len(c.KubeNodes))),
		"give every kube_node its failure_domain, or write capacity { tolerate = 0 }")}
}

// list formats names with their noun, such as "failure domains a, b", or says that none is known.
func list(names []string, noun string) string {
	switch len(names) {
	case 0:
		return "no known " + noun
	case 1:
		return noun + " " + names[0]
	}
	return noun + "s " + strings.Join(names, ", ")
}

package placement

import "testing"

// The loss of a failure domain never increases the number of placed pods. (The benchmarks measure
// the time for the largest supported cluster.)
func TestNoMoreWithoutADomain(t *testing.T) {
	nodes, workloads := large()
	p := Place(nodes[:400], workloads[:50])
	all := p.claim(p.runs, Whole)
	for _, l := range p.EachDomain() {
		if l.Result.Placed > all {
			t.Errorf("without %v more is placed: %d, not %d", l.Domains, l.Result.Placed, all)
		}
	}
}

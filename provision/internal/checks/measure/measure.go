package measure

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
)

//go:embed measure.sh
var script host.Code

// marker starts each section header in the script's output.
const marker = "@@drover-measure@@ "

// limit is the script's timeout. It allows for a slow disk and unanswered pings.
const limit = 2 * time.Minute

// writeBudget is the time after which no more writes start, so that a very slow disk yields partial results instead of a timeout.
const writeBudget = 30 * time.Second

// Pings is how many packets each peer is sent.
const Pings = 20

// Scope selects what to measure on a host: the write latency of etcd's disk, and the round-trip time to other hosts.
// CPU steal is always measured.
type Scope struct {
	Writes int          // number of test writes to etcd's disk; 0 skips the disk test
	Live   bool         // run the disk test even while etcd runs
	Peers  []netip.Addr // addresses to ping
}

// Figures holds the results for one host.
type Figures struct {
	// Writes holds the latency of each write. Live means that the test was skipped because etcd runs, and Slow that time ran out
	// before the last write. Unwritten describes a failed test.
	Writes    []time.Duration
	Live      bool
	Slow      bool
	Unwritten string
	// Pings holds the round-trip times by peer. NoPing means that ping is not installed.
	Pings  map[netip.Addr][]time.Duration
	NoPing bool
	// Steal is the CPU steal time in percent; negative if unknown.
	Steal float64
}

// Script returns the measurement script for the scope.
func (s Scope) Script() host.Code {
	writes, peers := "", []string{}
	if s.Writes > 0 {
		writes = strconv.Itoa(s.Writes)
	}
	for _, p := range s.Peers {
		peers = append(peers, p.String())
	}
	return host.Header("measure", [][2]string{
		{"marker", marker}, {"writes", writes}, {"seconds", strconv.Itoa(int(writeBudget / time.Second))}, {"anyway", host.Flag(s.Live)},
		{"peers", strings.Join(peers, " ")}, {"pings", strconv.Itoa(Pings)}, {"data", manifests.EtcdDataDir},
	}...) + script
}

// Take measures a host.
func Take(ctx context.Context, h host.Reader, s Scope) (Figures, error) {
	f, err := host.Query(ctx, h, "measuring the host", host.Script{Text: s.Script(), Limit: limit}.Cmd(), parse)
	if err != nil {
		return Figures{}, err
	}
	if n := len(f.Writes); s.Writes > 0 && !f.Live && n != s.Writes && (n == 0 || !f.Slow) {
		f.Unwritten = fmt.Sprintf("%d of %d writes to the disk of %s were made", n, s.Writes, manifests.EtcdDataDir)
		f.Writes = nil
	}
	return f, nil
}

// parse reads what the script printed.
func parse(res host.Result) (Figures, error) {
	f := Figures{Pings: map[netip.Addr][]time.Duration{}, Steal: -1}
	var before, after []uint64
	out, err := res.Output(marker, "before", "after")
	if err != nil {
		return f, err
	}
	for _, s := range out.Sections {
		switch s.Name {
		case "before":
			before = ticks(s.Body)
		case "after":
			after = ticks(s.Body)
		case "live":
			f.Live = true
		case "slow":
			f.Slow = true
		case "noping":
			f.NoPing = true
		case "writes":
			f.Writes = times(s.Body, "copied, ", time.Second)
		case "ping":
			peer, err := netip.ParseAddr(s.Args)
			if err != nil {
				return f, err
			}
			f.Pings[peer] = times(s.Body, "time=", time.Millisecond)
		default:
			return f, fmt.Errorf("no section %q", s.Name)
		}
	}
	f.Steal = steal(before, after)
	return f, nil
}

// times parses the number that follows word on each line.
func times(body, word string, unit time.Duration) []time.Duration {
	var out []time.Duration
	for line := range strings.Lines(body) {
		_, rest, ok := strings.Cut(line, word)
		words := strings.Fields(rest)
		if !ok || len(words) == 0 {
			continue
		}
		if n, err := strconv.ParseFloat(words[0], 64); err == nil {
			out = append(out, time.Duration(n*float64(unit)))
		}
	}
	return out
}

// ticks are the numbers of /proc/stat's first line: user, nice, system, idle, iowait,
// irq, softirq, steal and more.
func ticks(body string) []uint64 {
	var out []uint64
	words := strings.Fields(body)
	for _, w := range words[min(1, len(words)):] {
		n, err := strconv.ParseUint(w, 10, 64)
		if err != nil {
			return nil
		}
		out = append(out, n)
	}
	return out
}

// steal returns steal time as a percentage of the first eight counters. The remaining ones, guest time, are already included in
// user and nice.
func steal(before, after []uint64) float64 {
	const at = 7
	if len(before) <= at || len(after) <= at {
		return -1
	}
	var all uint64
	for i := range at + 1 {
		all += after[i] - before[i]
	}
	if all == 0 || after[at] < before[at] {
		return -1
	}
	return 100 * float64(after[at]-before[at]) / float64(all)
}

// Percentile returns the p-th percentile by nearest rank, or 0 for an empty list.
func Percentile(all []time.Duration, p int) time.Duration {
	if len(all) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(all))
	return sorted[min((len(sorted)*p+99)/100, len(sorted))-1]
}

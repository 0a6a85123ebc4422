package capacity

import (
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
)

// Measured holds the measurements of a host. Zero values were not measured.
type Measured struct {
	// Fsync is the 99th percentile of the write latency of etcd's disk.
	Fsync  time.Duration
	Writes int // number of test writes behind Fsync
	// RTT is the 99th percentile of the round-trip time to Peer, the farthest other master. Lost counts
	// the unanswered packets to all masters.
	RTT        time.Duration
	Peer       string
	Sent, Lost int
	// NoFsync and NoRTT say why a measurement failed. Silent lists the masters that answered no ping.
	NoFsync, NoRTT string
	Silent         []string

	ClockSeen   bool          // the clock offset was measured
	ClockOffset time.Duration // from the clock of the machine that runs drover
	ClockError  time.Duration // uncertainty of the offset
	StealSeen   bool          // Steal was measured
	Steal       float64       // percentage of CPU time that the hypervisor gave to other machines
}

// Tier2 runs the capacity checks that need measurements from the hosts: disk and network latency, clock offset
// and CPU steal. measured is keyed by host name. The order of the results is fixed.
func Tier2(c *inventory.Cluster, measured map[string]Measured) []Check {
	// perHost skips hosts without an entry in Hosts. The entries can be empty, because of passes the measurements
	// to each check instead.
	in := Inputs{Cluster: c, Hosts: map[string]HostFacts{}}
	for name := range measured {
		in.Hosts[name] = HostFacts{}
	}
	of := func(judge func(h inventory.Host, m Measured) (verdict, bool)) func(inventory.Host, HostFacts) (verdict, bool) {
		return func(h inventory.Host, _ HostFacts) (verdict, bool) { return judge(h, measured[h.Name]) }
	}
	return slices.Concat(
		in.perHost("etcd-fsync", c.KubeMasters, of(etcdFsync(c))),
		in.perHost("master-rtt", c.KubeMasters, of(masterRTT(c))),
		in.perHost("host-clock", c.Hosts(), of(hostClock(c))),
		in.perHost("host-steal", c.Hosts(), of(hostSteal(c))),
	)
}

// judge checks the measurements of one host. It returns false if the host was not measured.
type judge = func(inventory.Host, Measured) (verdict, bool)

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// from grades n: Fail if it is at least fail, Warn if it is at least warn, and Pass otherwise.
func from(n, warn, fail float64) Status {
	switch {
	case n >= fail:
		return Fail
	case n >= warn:
		return Warn
	}
	return Pass
}

// unmeasured turns the result into a warning that the measurement failed.
func (v verdict) unmeasured(why string) verdict {
	v.status, v.measured = Warn, "not measured: "+why
	v.fix = "see why it could not be measured, then run the check again"
	return v
}

// etcdFsync checks the write latency: each etcd commit waits for the disks of a majority of the masters.
func etcdFsync(c *inventory.Cluster) judge {
	warn, fail := limits(c, "etcd-fsync", 10, 20)
	return func(_ inventory.Host, m Measured) (verdict, bool) {
		v := verdict{
			status:    from(ms(m.Fsync), warn, fail),
			measured:  fmt.Sprintf("99%% of %d writes took at most %s ms", m.Writes, figure(ms(m.Fsync))),
			threshold: fmt.Sprintf("less than %s ms, FAIL from %s ms", figure(warn), figure(fail)),
			fix:       "give etcd's data (/var/lib/etcd) a disk of its own with a write cache that survives a loss of power",
			near:      -ms(m.Fsync),
		}
		if m.NoFsync != "" {
			return v.unmeasured(m.NoFsync), true
		}
		return v, m.Writes > 0
	}
}

// masterRTT checks the latency between masters: an etcd commit takes one round trip, an election several.
func masterRTT(c *inventory.Cluster) judge {
	warn, fail := limits(c, "master-rtt", 10, 50)
	return func(_ inventory.Host, m Measured) (verdict, bool) {
		v := verdict{
			status:    from(ms(m.RTT), warn, fail),
			measured:  fmt.Sprintf("99%% of %d packets took at most %s ms to %s and back", m.Sent-m.Lost, figure(ms(m.RTT)), m.Peer),
			threshold: fmt.Sprintf("less than %s ms, FAIL from %s ms", figure(warn), figure(fail)),
			fix:       "bring the masters nearer to each other, or find the slow hop with mtr",
			near:      -ms(m.RTT),
		}
		if m.Lost > 0 {
			v.measured += fmt.Sprintf("; %d of %d were not answered", m.Lost, m.Sent)
			v.status = worse(v.status, Warn)
		}
		switch {
		case m.NoRTT != "":
			return v.unmeasured(m.NoRTT), true
		case m.Sent > 0 && m.Sent == m.Lost:
			v = v.unmeasured(fmt.Sprintf("none of %d packets was answered", m.Sent))
		}
		if len(m.Silent) > 0 {
			v.measured += "; none by " + some(m.Silent)
			v.status = worse(v.status, Warn)
		}
		return v, m.Sent > 0
	}
}

// hostClock checks the clock offset, minus its uncertainty.
func hostClock(c *inventory.Cluster) judge {
	warn, _ := limits(c, "host-clock", 1, 0)
	return func(_ inventory.Host, m Measured) (verdict, bool) {
		certain := max(0, (m.ClockOffset.Abs() - m.ClockError).Seconds())
		return verdict{
			// The value is its own FAIL limit, which it cannot exceed: this check only warns.
			status:    grade(certain, warn, certain),
			measured:  fmt.Sprintf("%s ± %s s from the local clock", figure(m.ClockOffset.Seconds()), figure(m.ClockError.Seconds())),
			threshold: figure(warn) + " s",
			fix:       "synchronize its clock: run `timedatectl set-ntp true`, or check `chronyc tracking`",
			near:      -certain,
		}, m.ClockSeen
	}
}

// hostSteal checks the CPU time that the hypervisor gives to other machines.
func hostSteal(c *inventory.Cluster) judge {
	warn, _ := limits(c, "host-steal", 5, 0)
	return func(_ inventory.Host, m Measured) (verdict, bool) {
		return verdict{
			status:    grade(m.Steal, warn, m.Steal), // only warns, like hostClock
			measured:  figure(m.Steal) + "% of its processors went to others",
			threshold: figure(warn) + "%",
			fix:       "give the machine dedicated processors, or move other guests off its hypervisor",
			near:      -m.Steal,
		}, m.StealSeen
	}
}

// tier2Rules documents the checks in this file.
func tier2Rules() []Rule {
	return []Rule{
		{
			ID: "etcd-fsync", Tier: 2, Judges: "the disk of etcd's data",
			Formula: "p99 of 200 synchronous writes of 2300 bytes (fdatasync), or of those that are made in 30 s", Threshold: "WARN from 10 ms and when it could not be measured, FAIL from 20 ms",
			Source:  "etcd's hardware guide and kURL (10 ms); 20 ms is drover's",
			Example: "99% of 200 writes took at most 14 ms: 14 ≥ 10: WARN",
		}, {
			ID: "master-rtt", Tier: 2, Judges: "the network between masters",
			Formula: "p99 of the time to the farthest other master and back", Threshold: "WARN from 10 ms, when packets are lost and when it could not be measured, FAIL from 50 ms",
			Source:  "OpenShift's requirement of control planes (50 ms); etcd's heartbeat of 100 ms is 0.5 to 1.5 × the time",
			Example: "99% of 20 packets took at most 62 ms: 62 ≥ 50: FAIL",
		}, {
			ID: "host-clock", Tier: 2, Judges: "a host's clock",
			Formula: "|offset from the local clock| − the error of that", Threshold: "WARN above 1 s",
			Source:  "etcd warns of peers' clocks above 1 s",
			Example: "2.5 ± 0.5 s: 2 > 1: WARN",
		}, {
			ID: "host-steal", Tier: 2, Judges: "what a hypervisor takes of a machine's processors",
			Formula: "steal / all ticks of /proc/stat while it was measured", Threshold: "WARN above 5%",
			Source:  "drover",
			Example: "30 of 400 ticks: 7.5% > 5%: WARN",
		},
	}
}

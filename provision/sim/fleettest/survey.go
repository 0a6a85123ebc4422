package fleettest

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// surveyed simulates the survey script, which gathers facts about a host's OS, hardware and disks for the preflight
// checks. The answers describe a host that passes them. An empty section means that nothing was found.
func (h *Host) surveyed(s *hosttest.State, c hosttest.Call) host.Result {
	var out strings.Builder
	drove := "" // the section on what earlier drover runs left: here, the host's cluster membership
	if _, member := s.Files[membership+"/cluster.drover"]; member {
		drove = "member\ncluster=fleet\n"
	}
	puppet := ""
	if _, there := s.Files[puppetProgram]; there {
		puppet = "puppet=" + puppetProgram + "\n"
	}
	nested := ""
	if script := c.Header().Vars["nested"]; hosttest.ReadHeader(script).Name == "puppet look" {
		res := h.puppetProbe(s, hosttest.Call{Stdin: []byte(script)})
		nested = fmt.Sprintf("%[1]sstdout\n%[2]s\n%[1]sstderr %[3]d\n%[4]s\n%[1]send\n", "@@drover-nested@@ ", res.Stdout, res.Exit, res.Stderr)
	}
	now := fmt.Sprintf("%.9f\n", float64(time.Now().UnixNano())/1e9)
	for _, part := range [][2]string{
		{"begin", now}, {"nested", nested}, {"os", "ID=debian\nVERSION_ID=12\n"},
		{"machine", "kernel=6.1\narch=x86_64\nhostname=" + h.Name + "\ncpus=" + strconv.Itoa(cores) + "\nmemory-kib=" + strconv.Itoa(memoryKiB) + "\nswap-kib=" + strconv.FormatInt(h.Swap.Load(), 10) + "\nlogin=root\n" + puppet},
		{"resolv", "nameserver 10.0.0.53\n"}, {"commands", strings.TrimSuffix(c.Header().Vars["commands"], " dnf") + "\n"}, {"cgroup", "2\n"},
		{"disks", h.disks()}, {"drove", drove},
		{"sudo", ""}, {"resolves", ""}, {"listeners", ""}, {"readonly", ""}, {"lacks", ""}, {"features", ""},
		{"ours", ""}, {"units", ""}, {"foreign", dropIns(s) + h.Firewall.policies()}, {"flushes", ""}, {"left", ""}, {"authorities", ""},
		{"finish", now}, {"end", ""},
	} {
		fmt.Fprintf(&out, "@@drover-survey@@ %s\n%s", part[0], part[1])
	}
	return host.Result{Stdout: []byte(out.String())}
}

// Trouble is what has gone wrong with a simulated machine. The zero value is well.
type Trouble struct {
	// Swap is the active swap space in KiB.
	Swap atomic.Int64
	// Full means that df shows no free space on its file systems.
	Full atomic.Bool
	// SecondAddress is a further address of the machine, as a string.
	SecondAddress atomic.Value

	copyOf atomic.Pointer[Host] // the machine whose machine-id it has; nil for its own
}

// disks returns the survey's section "disks". etcd has a disk of its own.
func (h *Host) disks() string {
	const root = " /dev/sda ext4 100000000 80000000 6400000 6000000 /\n"
	const all = "/" + root + "/var" + root + "/opt" + root + "/var/lib/kubelet" + root + "/var/lib/containerd" + root +
		"/var/lib/etcd /dev/sdb ext4 100000000 80000000 6400000 6000000 /var/lib/etcd\n"
	if h.Full.Load() {
		return strings.ReplaceAll(all, " 80000000 ", " 0 ")
	}
	return all
}

// asksClock reports whether a probe reads more of the survey than the disks.
func asksClock(probe hosttest.Header) bool {
	return hosttest.ReadHeader(probe.Vars["vitals"]).Vars["changing"] != ""
}

// vitals simulates the part of the survey that a probe runs.
func (h *Host) vitals(probe hosttest.Header) string {
	const mark = "@@drover-survey@@ "
	out := mark + "disks\n" + h.disks() + mark + "readonly\n"
	if asksClock(probe) {
		out += fmt.Sprintf("%[1]smachine\ncpus=%[2]d\nmemory-kib=%[3]d\nswap-kib=%[4]d\n%[1]sbegin\n%[5]d\n", mark, cores, memoryKiB, h.Swap.Load(), time.Now().Unix())
	}
	return out + mark + "end\n"
}

// measured simulates the script that measures a host for the capacity checks: a disk write takes 2 ms and a ping
// 0.3 ms. The disk of a running etcd is skipped (section "live") unless the script forces the test. The sections
// "before" and "after" are samples of /proc/stat.
func (h *Host) measured(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	var out strings.Builder
	section := func(name, body string) { fmt.Fprintf(&out, "@@drover-measure@@ %s\n%s", name, body) }
	section("before", "cpu  100 0 100 700 0 0 0 100 0 0\n")
	if n, _ := strconv.Atoi(v["writes"]); n > 0 {
		if s.Units["etcd.service"].Active && v["anyway"] == "" {
			section("live", "")
		} else {
			section("writes", strings.Repeat("2300 bytes (2.3 kB, 2.2 KiB) copied, 0.002 s, 1.1 MB/s\n", n))
		}
	}
	pings, _ := strconv.Atoi(v["pings"])
	for _, peer := range strings.Fields(v["peers"]) {
		section("ping "+peer, strings.Repeat("64 bytes from "+peer+": icmp_seq=1 ttl=64 time=0.300 ms\n", pings))
	}
	section("after", "cpu  150 0 150 799 0 0 0 101 0 0\n")
	section("end", "")
	return host.Result{Stdout: []byte(out.String())}
}

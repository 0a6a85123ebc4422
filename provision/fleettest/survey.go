package fleettest

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/host/hosttest"
)

// surveyed simulates the survey script, which gathers facts about a host's OS, hardware and disks for the preflight
// checks. The answers describe a host that passes them. An empty section means that nothing was found.
func (h *Host) surveyed(s *hosttest.State, c hosttest.Call) host.Result {
	var out, disks strings.Builder
	for path, device := range map[string]string{"/": "sda", "/var": "sda", "/opt": "sda", "/var/lib/kubelet": "sda", "/var/lib/containerd": "sda", "/var/lib/etcd": "sdb"} {
		at := map[string]string{"sda": "/", "sdb": "/var/lib/etcd"}[device]
		fmt.Fprintf(&disks, "%s /dev/%s ext4 100000000 80000000 6400000 6000000 %s\n", path, device, at)
	}
	drove := "" // the section on what earlier drover runs left: here, the host's cluster membership
	if _, member := s.Files[membership+"/cluster.drover"]; member {
		drove = "member\ncluster=fleet\n"
	}
	puppet := ""
	if _, there := s.Files[puppetProgram]; there {
		puppet = "puppet=" + puppetProgram + "\n"
	}
	nested := ""
	if script := between(string(c.Stdin), "\nnested() (\n", "\n)\n"); strings.HasPrefix(script, "# drover puppet look\n") {
		res := h.puppetProbe(s, hosttest.Call{Stdin: []byte(script)})
		nested = fmt.Sprintf("%[1]sstdout\n%[2]s\n%[1]sstderr %[3]d\n%[4]s\n%[1]send\n", "@@drover-nested@@ ", res.Stdout, res.Exit, res.Stderr)
	}
	now := fmt.Sprintf("%.9f\n", float64(time.Now().UnixNano())/1e9)
	for _, part := range [][2]string{
		{"begin", now}, {"nested", nested}, {"os", "ID=debian\nVERSION_ID=12\n"},
		{"machine", "kernel=6.1\narch=x86_64\nhostname=" + h.Name + "\ncpus=" + strconv.Itoa(cores) + "\nmemory-kib=" + strconv.Itoa(memoryKiB) + "\nswap-kib=" + strconv.FormatInt(h.Swap.Load(), 10) + "\nlogin=root\n" + puppet},
		{"resolv", "nameserver 10.0.0.53\n"}, {"commands", "ip sysctl nft haproxy conntrack curl systemctl apt-get\n"}, {"cgroup", "2\n"},
		{"disks", disks.String()}, {"drove", drove},
		{"sudo", ""}, {"resolves", ""}, {"listeners", ""}, {"readonly", ""}, {"lacks", ""}, {"features", ""},
		{"ours", ""}, {"units", ""}, {"foreign", dropIns(s) + h.Firewall.policies()}, {"flushes", ""}, {"left", ""}, {"authorities", ""},
		{"finish", now}, {"end", ""},
	} {
		fmt.Fprintf(&out, "@@drover-survey@@ %s\n%s", part[0], part[1])
	}
	return host.Result{Stdout: []byte(out.String())}
}

// measured simulates the script that measures a host for the capacity checks: a disk write takes 2 ms and a ping
// 0.3 ms. The disk of a running etcd is skipped (section "live") unless the script forces the test. The sections
// "before" and "after" are samples of /proc/stat.
func (h *Host) measured(s *hosttest.State, c hosttest.Call) host.Result {
	script := string(c.Stdin)
	var out strings.Builder
	section := func(name, body string) { fmt.Fprintf(&out, "@@drover-measure@@ %s\n%s", name, body) }
	section("before", "cpu  100 0 100 700 0 0 0 100 0 0\n")
	if n, _ := strconv.Atoi(between(script, "\nwrites=", "\n")); n > 0 {
		if s.Units["etcd.service"].Active && between(script, "\nanyway=", "\n") == "" {
			section("live", "")
		} else {
			section("writes", strings.Repeat("2300 bytes (2.3 kB, 2.2 KiB) copied, 0.002 s, 1.1 MB/s\n", n))
		}
	}
	pings, _ := strconv.Atoi(between(script, "\npings=", "\n"))
	for _, peer := range strings.Fields(between(script, "\npeers=", "\n")) {
		section("ping "+peer, strings.Repeat("64 bytes from "+peer+": icmp_seq=1 ttl=64 time=0.300 ms\n", pings))
	}
	section("after", "cpu  150 0 150 799 0 0 0 101 0 0\n")
	section("end", "")
	return host.Result{Stdout: []byte(out.String())}
}

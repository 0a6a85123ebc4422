package labtest

import (
	"encoding/binary"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// withoutProbes takes the probes off new pods of calico-node. Each starts a program, which an emulated processor does
// not do in time. The DaemonSet stays as drover wants it.
const withoutProbes = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: lab-no-probes}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    objectSelector: {matchLabels: {k8s-app: calico-node}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: "[JSONPatch{op: 'remove', path: '/spec/containers/0/livenessProbe'}, JSONPatch{op: 'remove', path: '/spec/containers/0/readinessProbe'}]"
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: lab-no-probes}
spec: {policyName: lab-no-probes}
`

// podsOfVM are a web server that takes 5 seconds to end, and a pod that wants more memory than it may have.
const podsOfVM = `
apiVersion: v1
kind: Pod
metadata: {name: orderly}
spec:
  nodeName: kube-node-1
  containers: [{name: web, image: %[1]q, args: [netexec, --delay-shutdown=5]}]
---
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  nodeName: kube-node-1
  restartPolicy: Never
  containers: [{name: tail, image: %[2]q, command: [tail, /dev/zero], resources: {limits: {memory: 32Mi}}}]
`

// A node with a kernel of its own runs with drover's defaults. Only the master has the settings of containers.
func TestVirtualMachine(t *testing.T) {
	const vm = "kube-node-1"
	c := begin(t, stockLab, shape{Masters: 1, Nodes: 1, Routers: 1, Install: true, Kinds: map[string]string{vm: "vm"}})
	inside := func(block, more string) string { return strings.Replace(block, "{\n", "{\n"+more+"\n", 1) }
	node := c.blocksOf(t, "kube_node")
	others := inside(c.blocksOf(t, "cluster"), "timeout_factor = 5") + c.blocksOf(t, "ssh|packages|artifacts|bigip") +
		inside(c.blocksOf(t, "kube_master"), c.blocksOf(t, "kubelet|containerd|kube_proxy"))
	c.writeInventory(t, others)
	c.bootstrap(t)
	c.kubectlIn(t, withoutProbes, "apply", "-f", "-")
	c.writeInventory(t, others+node)
	t.Log(lastLine(c.apply(t).Stdout))

	calico := c.kubectl(t, "get", "daemonset", "-n", "kube-system", "calico-node", "-o", "jsonpath={.spec.template.spec.containers[0].image}")
	c.kubectlIn(t, fmt.Sprintf(podsOfVM, c.web(t)["image"], calico), "apply", "-f", "-")
	c.kubectl(t, "wait", "--for=condition=Ready", "pod/orderly", "--timeout=5m", "--request-timeout=6m")
	c.serve(t)
	c.servedThroughEach(t)
	t.Run("limits hold", func(t *testing.T) {
		c.kubectl(t, "wait", "pod/greedy", "--for=jsonpath={.status.containerStatuses[0].state.terminated.reason}=OOMKilled", "--timeout=5m", "--request-timeout=6m")
		const script = `pid=$(pgrep -of '^/agnhost'); group=$(cut -d: -f3 /proc/$pid/cgroup); echo $group | cut -d/ -f2
cat /sys/fs/cgroup$group/memory.swap.max /proc/$pid/attr/current
main=/proc/$(systemctl show -P MainPID drover-haproxy)/oom_score_adj; cat $main; echo 0 >$main; systemctl reload drover-haproxy; cat $main`
		if got := c.ssh(t, vm, script); got != "kubepods.slice\n0\ncri-containerd.apparmor.d (enforce)\n-999\n-999" {
			t.Errorf("a pod's slice, swap and profile, and haproxy's score before and after a reload:\n%s", got)
		}
	})
	t.Run("a reboot", func(t *testing.T) {
		c.ssh(t, vm, "systemd-inhibit --list | grep 'kubelet.*delay'")
		id := func(pods ...string) string {
			return strings.TrimPrefix(c.kubectl(t, append([]string{"get", "pods", "-A", "-o", "jsonpath={..containerStatuses[0].containerID}"}, pods...)...), "containerd://")
		}
		first, last := id("--field-selector=metadata.name=orderly"), id("-l", "k8s-app=calico-node", "--field-selector=spec.nodeName="+vm)
		c.reboot(t, vm)
		// The journal tells, since an emulated kubelet may not get to tell the API. An exit with 0 has no exit_status.
		stops := c.ssh(t, vm, "journalctl -b -1 -u containerd -o cat | grep -e StopContainer -e 'container exit event'")
		before, _, stopped := strings.Cut(stops, last)
		if !stopped || !regexp.MustCompile(first+`\S+ +pid:\d+ +exited_at`).MatchString(before) {
			t.Errorf("the pod (%s) has not ended by itself before Calico (%s) was stopped:\n%s", first, last, stops)
		}
		c.ssh(t, vm, "grep vda1 /proc/swaps")
		labkit.Await(t, 10*time.Minute, "Calico to be back", func() error {
			time.Sleep(5 * time.Second)
			return c.routesHeld(t)
		})
		c.recovers(t)
		c.kubectl(t, "delete", "pods", "--all", "--request-timeout=2m")
		c.serve(t)
		c.servedThroughEach(t)
		c.tells(t, "check", 0)
	})
	t.Run("reset", func(t *testing.T) {
		c.tells(t, "reset --with-workloads --confirm "+c.Name+" "+vm, 0)
		if left := c.ssh(t, vm, leftInKernel); left != "" {
			t.Errorf("it still has:\n%s", left)
		}
	})
}

// This is TestAdviceLasts for what takes a kernel and a clock of its own.
func TestAdviceLastsOnAVM(t *testing.T) {
	const vm = "kube-master-1"
	c := begin(t, stockLab, shape{Masters: 1, Install: true, KubeletConfig: "failSwapOn = true", Kinds: map[string]string{vm: "vm"}})
	c.ssh(t, vm, `sed -i /swap/d /etc/fstab # systemd finds the partition without it
echo 'install overlay /bin/false' >/etc/modprobe.d/hardening.conf
timedatectl set-ntp false; date -s '+5 minutes'; echo NTP=`+c.serveTime(t)+" >>/etc/systemd/timesyncd.conf")
	expectAmong(t, c.followPreflight(t), vm, "kernel-feature", "swap-on", "clock-offset")
	c.reboot(t, vm)
	if left := c.findings(t, "FAIL"); len(left) > 0 {
		t.Errorf("after a boot: %+v", left)
	}
	c.ssh(t, vm, "modprobe overlay && ! grep vda /proc/swaps")
}

// serveTime answers SNTP requests (RFC 4330) on this machine's address in the lab, and returns that.
func (c *cluster) serveTime(t *testing.T) string {
	address := c.Net + ".253"
	conn, err := net.ListenPacket("udp", address+":123")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		const from1900 = 2208988800
		for request := make([]byte, 48); ; {
			_, client, err := conn.ReadFrom(request)
			if err != nil {
				return
			}
			at := time.Now()
			stamp := binary.BigEndian.AppendUint64(nil, uint64(at.Unix()+from1900)<<32|uint64(at.Nanosecond())<<32/1e9)
			header := []byte{4<<3 | 4, 1, 15: 0} // version 4, a server, stratum 1
			_, _ = conn.WriteTo(slices.Concat(header, stamp, request[40:], stamp, stamp), client)
		}
	}()
	return address
}

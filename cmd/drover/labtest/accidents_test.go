package labtest

import (
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// This file has the accidents of virtual machines. Of its helpers only listAt changes the inventory. The lab's
// known_hosts and c.ssh follow each machine. One helper at a time may change the lab, so most take several machines.

// spares adds empty machines that the inventory does not name, and returns their names. They are numbered on from the
// inventory's, so a shape with more Masters or Nodes names them. Call it before any accident: it starts all machines.
func (c *cluster) spares(t testing.TB, masters, nodes int) []string {
	t.Helper()
	more := c.shape
	more.Masters += masters
	more.Nodes += nodes
	c.Must(t, "up", c.inventory(t, c.Name+"-spare", more))
	return append(more.masters()[len(c.masters()):], more.nodes()[len(c.nodes()):]...)
}

// switchOn starts machines and waits for a login. Unlike `power on`, it accepts units that fail or go on waiting.
func (c *cluster) switchOn(t testing.TB, machines ...string) {
	t.Helper()
	c.Must(t, append([]string{"power", "on", "--no-wait"}, machines...)...)
	for _, m := range machines {
		c.awaitLogin(t, m)
	}
}

func (c *cluster) awaitLogin(t testing.TB, machine string) {
	t.Helper()
	labkit.Await(t, 2*time.Minute, "a login on "+machine, func() error {
		_, err := c.Try(t.Context(), machine, "true")
		return err
	})
}

// snapshotDisks saves the disks of machines, in place of their earlier snapshots. One that runs is frozen for a moment.
func (c *cluster) snapshotDisks(t testing.TB, machines ...string) {
	t.Helper()
	c.Must(t, append([]string{"snapshot"}, machines...)...)
}

// revertDisks pulls the plugs of machines and puts them back to their snapshots, which stay. They are off until switchOn.
func (c *cluster) revertDisks(t testing.TB, machines ...string) {
	t.Helper()
	c.Must(t, append([]string{"revert"}, machines...)...)
}

// cloneTo boots a spare machine from a copy of the original's disk, with that one's machine ID and SSH host key, and
// its own address and host name. A master can be cloned to a spare node.
func (c *cluster) cloneTo(t testing.TB, original, spare string) {
	t.Helper()
	c.Must(t, "clone", original, spare)
	c.switchOn(t, spare)
}

// ownDisks prepares machines for fillDisk: each gets one file system of 64 GiB for / and all below it. They reboot, so
// call it between begin and bootstrap.
func (c *cluster) ownDisks(t testing.TB, machines ...string) {
	t.Helper()
	c.Must(t, append([]string{"disk", "own"}, machines...)...)
	c.Must(t, append([]string{"power", "on"}, machines...)...)
}

// fillDisk leaves 0 bytes on a machine of ownDisks, also for root. It stays so until freeDisk, whatever the machine
// deletes.
func (c *cluster) fillDisk(t testing.TB, machine string) {
	t.Helper()
	c.Must(t, "disk", "fill", machine)
}

// freeDisk undoes fillDisk.
func (c *cluster) freeDisk(t testing.TB, machine string) {
	t.Helper()
	c.Must(t, "disk", "free", machine)
}

// bootWithoutAddress pulls the plugs of machines and starts them with a link, but no address or route, until
// giveAddress. It does not wait for the boot. `drover-lab logs` shows their journals meanwhile.
func (c *cluster) bootWithoutAddress(t testing.TB, machines ...string) {
	t.Helper()
	c.Must(t, append([]string{"power", "kill"}, machines...)...)
	for _, m := range machines {
		c.Must(t, "address", m, "none")
	}
	c.Must(t, append([]string{"power", "on", "--no-wait"}, machines...)...)
}

// giveAddress gives running machines the addresses that the inventory has for them.
func (c *cluster) giveAddress(t testing.TB, machines ...string) {
	t.Helper()
	for _, m := range machines {
		c.moveTo(t, m, c.at(m))
	}
}

// moveTo gives a running machine another address, such as c.Net+".42", at once and for later boots.
func (c *cluster) moveTo(t testing.TB, machine, address string) {
	t.Helper()
	c.Must(t, "address", machine, address)
	c.awaitLogin(t, machine)
}

// listAt writes a host's address into the inventory. For a spare it counts once c.shape, with more hosts, names it.
func (c *cluster) listAt(t testing.TB, host, address string) {
	t.Helper()
	s := c.shape
	s.At = map[string]string{}
	maps.Copy(s.At, c.At)
	s.At[host] = address
	c.set(t, s)
}

// behindGateway moves a running machine into another subnet, and returns its address there. The test, the mirror, the
// hosts and the BIG-IPs reach it through the hosts' default gateway, which has no routes to pods or Services.
func (c *cluster) behindGateway(t testing.TB, machine string) string {
	t.Helper()
	a := netip.MustParseAddr(c.address(machine)).As4()
	a[2] += 128 // above the networks of all labs
	address := netip.AddrFrom4(a).String()
	c.moveTo(t, machine, address)
	return address
}

// gatewayRoute gives the gateway a route to a network through an address.
func (c *cluster) gatewayRoute(t testing.TB, network, via string) {
	t.Helper()
	if r := labkit.Run(t, "", "ip", "-n", c.Namespace("fabric"), "route", "replace", network, "via", via); r.Code != 0 {
		t.Error(r)
	}
}

// gatewayRoutesPods has the gateway route each block of pods to its host, also blocks that come later, until the test
// ends. It takes the addresses that the inventory has now, so call listAt first. It adds no route for serviceCIDR.
func (c *cluster) gatewayRoutesPods(t testing.TB) {
	t.Helper()
	listed := *c
	watch := labkit.Start(t, c.kubectlPath, c.kubectlArgs("--request-timeout=0", "get", "blockaffinities.crd.projectcalico.org",
		"--watch", "-o", `jsonpath={.spec.state},{.spec.cidr},{.spec.node}{"\n"}`)...)
	read := 0 // bytes of the watch's output
	route := func() error {
		for line := range strings.Lines(watch.Stdout.String()[read:]) {
			if !strings.HasSuffix(line, "\n") {
				break
			}
			read += len(line)
			if f := strings.Split(strings.TrimSpace(line), ","); f[0] == "confirmed" {
				listed.gatewayRoute(t, f[1], listed.at(f[2]))
			}
		}
		if read == 0 {
			return fmt.Errorf("kubectl has listed none: %s", &watch.Stderr)
		}
		return nil
	}
	labkit.Await(t, time.Minute, "the blocks of pods", route)
	var routing sync.WaitGroup
	t.Cleanup(routing.Wait)
	routing.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); ; {
			select {
			case <-t.Context().Done():
				return
			case <-watch.Ended:
				t.Logf("the gateway learns no more blocks: %s", watch.Result())
				return
			case <-tick:
				_ = route() // it fails only before the first block
			}
		}
	})
}

// loginShell makes bash, dash, zsh, fish or tcsh the login shell of ops on a machine of Debian 12, and installs it if
// need be. c.ssh goes through that shell too: keep scripts to one line without "!" and "\", or use sshAnyShell.
func (c *cluster) loginShell(t testing.TB, machine, shell string) {
	t.Helper()
	c.sshAnyShell(t, machine, fmt.Sprintf(`set -e
export DEBIAN_FRONTEND=noninteractive
command -v %[1]s || { apt-get update -q; apt-get install -q -y --no-install-recommends -o DPkg::Options::=--force-unsafe-io %[1]s; } </dev/null
usermod --shell "$(command -v %[1]s)" ops`, shell))
}

// sshAnyShell is like ssh, but sends the script on standard input, where the login shell does not see it.
func (c *cluster) sshAnyShell(t testing.TB, machine, script string) string {
	t.Helper()
	r := c.RunIn(t, script, "ssh", machine, "sudo sh")
	if r.Code != 0 {
		t.Fatal(r)
	}
	return strings.TrimSpace(r.Stdout)
}

package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// withPassword sets the BGP password of all BIG-IPs in the inventory.
func (c *cluster) withPassword(t *testing.T, password string) {
	s := c.shape
	s.BGPPassword = filepath.Join(t.TempDir(), "bgp")
	if err := os.WriteFile(s.BGPPassword, []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	c.set(t, s)
}

// birdPasswords returns the lines with a password in the configuration of a host's BIRD.
func (c *cluster) birdPasswords(t *testing.T, host string) string {
	return c.ssh(t, host, `grep -h '^ *password' /proc/$(pgrep -xo bird)/root/etc/calico/confd/config/bird.cfg || :`)
}

// passwordsChange gives a running cluster its first passwords, and then others. f5-a is drover's, and f5-b is
// configured by hand. At no time are both without their sessions.
func (c *cluster) passwordsChange(t *testing.T) {
	const node = "kube-node-1"
	mesh := c.birdPasswords(t, node)
	if strings.Count(mesh, "password") != 1 {
		t.Fatalf("a new cluster has a password on its mesh, and BIRD has %q", mesh)
	}
	c.withPassword(t, bgpSecret)
	c.applyLeavesPasswords(t, node)
	c.changePassword(t, bgpSecret)

	const second = "another-" + bgpSecret
	c.withPassword(t, second)
	c.applyLeavesPasswords(t, node)
	c.refusedWhileAnotherIsDown(t, node)
	c.changePassword(t, second)

	r := c.drover(t, "bgp", "password", "--mesh", "--auto-approve")
	now := c.birdPasswords(t, node)
	if r.Code != 0 || strings.Count(now, "password") != 3 || strings.Contains(now, mesh) {
		t.Errorf("want a new password on the mesh: %s", r)
	}
	if r := c.drover(t, "bgp", "status"); r.Code != 0 {
		t.Errorf("the sessions are back when the command ends: %s", r)
	}
	c.inSync(t)

	// The master still has the node as its peer, and ignores the unsigned connection that tests its port.
	c.ssh(t, node, "rm /var/lib/drover/cluster.drover")
	if r := c.drover(t, "apply", "--auto-approve"); r.Code != 0 || !strings.Contains(r.Stdout+r.Stderr, "ignores connections without the BGP password") {
		t.Errorf("want a warning, and the node to join again: %s", r)
	}
}

// applyLeavesPasswords: apply only says that a change of the passwords waits.
func (c *cluster) applyLeavesPasswords(t *testing.T, node string) {
	t.Helper()
	both := func() string { return c.birdPasswords(t, node) + c.Must(t, "router", "f5-a", "show", "running-config") }
	before := both()
	if r := c.apply(t); !strings.Contains(r.Stderr, "a change of the BGP password of f5-a, f5-b waits: `drover") {
		t.Errorf("want to be told the command: %s", r)
	}
	if r := c.drover(t, "check"); r.Code != 0 || !strings.Contains(r.Stdout+r.Stderr, "`drover") {
		t.Errorf("want exit 0, and to be told the command: %s", r)
	}
	if both() != before {
		t.Error("apply changed a password")
	}
}

// refusedWhileAnotherIsDown: f5-a keeps its password while a host has no session with f5-b.
func (c *cluster) refusedWhileAnotherIsDown(t *testing.T, node string) {
	enter := func(line string) {
		c.enter(t, "f5-b", "enable\nconfigure terminal\nrouter bgp 64513\n "+line+"\nend\nwrite\n")
	}
	member := "neighbor " + c.address(node) + " peer-group " + c.Name
	enter("no " + member)
	labkit.Await(t, time.Minute, "the node sees that its session is gone", func() error {
		if r := c.drover(t, "bgp", "status"); r.Code == 0 {
			return fmt.Errorf("all is up: %s", r)
		}
		return nil
	})
	before := c.birdPasswords(t, node)
	r := c.drover(t, "bgp", "password", "f5-a", "--auto-approve")
	if r.Code != 1 || !strings.Contains(r.Stderr, "f5-b has no session with "+node) || c.birdPasswords(t, node) != before {
		t.Errorf("want exit 1, the reason, and no change: %s", r)
	}
	enter(member)
}

// changePassword runs the command, and enters the password on f5-b when it asks for that.
func (c *cluster) changePassword(t *testing.T, password string) {
	t.Helper()
	b := labkit.Start(t, os.Getenv("DROVER"), "-i", c.path(), "bgp", "password", "--auto-approve")
	labkit.Await(t, 2*time.Minute, "drover asks for the password on f5-b", func() error {
		select {
		case <-b.Ended:
			t.Fatalf("it did not wait: %s", b.Result())
		default:
		}
		if said := b.Stderr.String(); !strings.Contains(said, "now enter on f5-b") {
			return fmt.Errorf("it last said %s", lastLine(said))
		}
		return nil
	})
	if got := c.Must(t, "router", "f5-a", "show", "ip", "bgp", "neighbors"); strings.Count(got, "BGP state = Established") != len(c.hosts()) {
		t.Errorf("f5-b was begun before the sessions of f5-a were back:\n%s", got)
	}
	// While f5-b has no sessions, the command must wait.
	select {
	case <-b.Ended:
		t.Fatalf("it ended before the password was entered: %s", b.Result())
	case <-time.After(5 * time.Second):
	}
	c.enter(t, "f5-b", fmt.Sprintf("enable\nconfigure terminal\nrouter bgp 64513\n neighbor %s password %s\nend\nwrite\n", c.Name, password))
	r := b.Result()
	if said := r.Stdout + r.Stderr; r.Code != 0 || !strings.Contains(said, "all BGP sessions of f5-a") || strings.Contains(said, password) {
		t.Fatalf("want exit 0, what is interrupted, and no password: %s", r)
	}
	t.Log(r)
	if got := c.birdPasswords(t, "kube-node-1"); strings.Count(got, `"`+password+`"`) != 2 {
		t.Errorf("BIRD has %s", got)
	}
	if r := c.drover(t, "bgp", "status"); r.Code != 0 {
		t.Errorf("the sessions are back when the command ends: %s", r)
	}
	c.inSync(t)
}

package simtest

import (
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/bigiptest"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// serving returns a cluster with two nodes, and a BIG-IP that has a services block.
func serving(t *testing.T) (*fleettest.Fleet, *fleettest.Services) {
	t.Helper()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 2})
	f5 := f.AddBigIP("f5-a", "10.64.9.5").AddServices()
	said(t, f, 0, "apply", "--auto-approve")
	return f, f5
}

func TestMembersAreDrainedFirst(t *testing.T) {
	t.Parallel()
	f, f5 := serving(t)
	const here, elsewhere = "10.128.0.70", "10.128.0.130"
	f.Run(
		fleettest.Pod{Namespace: "web", Name: "a", Node: "kube-node-1", Set: "web", Address: here},
		fleettest.Pod{Namespace: "web", Name: "b", Node: "kube-node-2", Set: "web", Address: elsewhere},
	)
	f5.Serve("both", "192.0.2.10", time.Now(), here, elsewhere)
	f5.Serve("alone", "192.0.2.11", time.Now(), here) // it serves until it is evicted
	for _, verb := range []string{"drain", "remove"} {
		says(t, said(t, f, 1, "node", verb, "kube-node-1", "--auto-approve", "--timeout=500ms"), "the BIG-IPs to send no new connections", "--skip-bigip-wait")
		if f.Pods()["web/a"] != "kube-node-1" {
			t.Fatalf("%s has evicted a pod that still gets connections", verb)
		}
	}
	f.BigIPs[0].SetServices(nil) // the controller goes on without the block
	says(t, said(t, f, 1, "node", "drain", "kube-node-1", "--auto-approve", "--timeout=500ms"), "the BIG-IPs to send no new connections")
	f.BigIPs[0].SetServices(f5)
	f5.Serve("both", "192.0.2.10", time.Now(), "-"+here, elsewhere)
	said(t, f, 0, "node", "drain", "kube-node-1", "--auto-approve")
	says(t, said(t, f, 0, "node", "drain", "kube-node-1"), "nothing to do")

	// A member that no eviction ends, as after a run that was killed while it waited for a pod of a DaemonSet.
	f5.Serve("host", "192.0.2.12", time.Now(), f.Host("kube-node-1").Address, elsewhere)
	says(t, said(t, f, 1, "node", "drain", "kube-node-1", "--auto-approve", "--timeout=500ms"), "not seen to be drained")
	f5.DeleteSettings()
	says(t, said(t, f, 1, "node", "drain", "kube-node-1", "--auto-approve", "--timeout=500ms"), "nothing updates the pools of 3 Services")
	said(t, f, 0, "node", "drain", "kube-node-1", "--auto-approve", "--skip-bigip-wait")
	f.PowerOff("kube-node-1")
	said(t, f, 0, "node", "drain", "kube-node-1", "--auto-approve", "--timeout=500ms")
}

func TestPreflightTriesTheLogin(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	f5 := f.AddBigIP("f5-a", "10.64.9.5").AddServices()
	said(t, f, 0, "preflight")
	f5.AddUser("drover", "another", bigiptest.Manager, "k8s")
	says(t, said(t, f, 1, "preflight"), "services-login", "correct user and password")
	f5.AddUser("drover", "hunter2", bigiptest.Administrator, "")
	says(t, said(t, f, 0, "preflight"), "the user is an administrator")
	f5.ExpirePassword("drover")
	says(t, said(t, f, 1, "preflight"), "that of a new user has expired")
	says(t, said(t, f, 2, "bigip", "selftest", "f5-a"), "denied    log in", "that of a new user has expired")
}

func TestThePasswordIsAFileOnTheMasters(t *testing.T) {
	t.Parallel()
	f, f5 := serving(t)
	login := func() string {
		return f.Host("kube-master-1").Machine.State().Files["/var/lib/drover/bigip-f5-a.login"].Content
	}
	saysNot(t, f5.Settings(), "hunter2")
	rewrite(t, f, "hunter2", "hunter3")
	plans := said(t, f, 2, "plan", "-o", "json") + said(t, f, 2, "plan", "--full")
	saysNot(t, plans, "hunter")
	saysNot(t, plans, strings.TrimPrefix(host.Digest([]byte(login())), "sha256:")[:12])
	says(t, said(t, f, 1, "apply", "--auto-approve"), "refuses the login")
	says(t, login(), "hunter2")
	f5.Serve("web", "192.0.2.10", time.Now())
	f5.AddUser("drover", "hunter3", bigiptest.Manager, "k8s")
	rewrite(t, f, "192.0.2.10-", "192.0.2.11-")
	says(t, said(t, f, 1, "apply", "--auto-approve"), "takes that away")
	says(t, login(), "hunter2")
	rewrite(t, f, "192.0.2.11-", "192.0.2.10-")
	said(t, f, 0, "apply", "--auto-approve")
	says(t, login(), "hunter3")

	f5.Warn("tenant", "run my command")
	said(t, f, 0, "check")
	f5.Warn("kube-system", "it is away")
	says(t, said(t, f, 2, "check"), "it is away")
}

func TestServicesFromTheOperatorsSide(t *testing.T) {
	t.Parallel()
	f, f5 := serving(t)
	f5.Serve("old", "192.0.2.10", time.Now().AddDate(-1, 0, 0))
	f5.Serve("new", "192.0.2.11", time.Now())
	t.Run("status names a Service without pods", func(t *testing.T) {
		for _, h := range f.Hosts {
			h.Machine.HandleScript("# drover bird", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: 1} })
		}
		says(t, said(t, f, 2, "status"), "not well\n  Service web/", "web/old", ": no pod is ready")
	})
	t.Run("capacity", func(t *testing.T) {
		says(t, said(t, f, 0, "capacity"), "addresses for Services: 8 of 10 left; they run out in 240 days, at 1 new Service in 30 days")
		says(t, said(t, f, 0, "capacity", "-o", "json"), `"left": 8`, `"days_left": 240`)
		f5.SetPhase(bigiptest.Unauthorized)
		defer f5.SetPhase(bigiptest.Running)
		says(t, said(t, f, 0, "capacity"), "addresses for Services: 10; not known how many are left", "could not be counted: f5-a")
	})
	t.Run("settings that cannot be read strand no Service", func(t *testing.T) {
		f5.DamageSettings()
		f5.AddPartition("other")
		f5.AddUser("drover", "hunter2", bigiptest.Manager, "")
		for right, wrong := range map[string]string{"192.0.2.10-": "192.0.2.12-", `"k8s"`: `"other"`} {
			rewrite(t, f, right, wrong)
			says(t, said(t, f, 1, "apply", "--auto-approve"), "web/new has 192.0.2.11")
			rewrite(t, f, wrong, right)
		}
		said(t, f, 0, "apply", "--auto-approve")
		said(t, f, 0, "check")
	})
	t.Run("check after the last block is removed", func(t *testing.T) {
		f.BigIPs[0].SetServices(nil)
		defer f.BigIPs[0].SetServices(f5)
		says(t, said(t, f, 2, "check"), "f5-a: the controller goes on")
	})
	t.Run("a reset that was killed before it saved", func(t *testing.T) {
		f5.Remove("old", "new")
		f5.FailWrite(1, false) // the save
		says(t, said(t, f, 1, "reset", "--confirm=fleet", "--with-workloads"), "cannot save")
		said(t, f, 0, "reset", "--confirm=fleet", "--with-workloads")
		if f5.Reboot(); len(f5.Config().Virtuals) > 0 {
			t.Errorf("a reboot brings back %v", f5.Config().Virtuals)
		}
	})
}

package simtest

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// What is wrong while all units are active is named with its fix. apply brings rules back, and leaves the settings of
// others alone.
func TestWrongWhileActive(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	master, node := f.Host("kube-master-1"), f.Host("kube-node-1")
	expect := func(command string, exit int, says ...string) {
		t.Helper()
		out, code := invoke(f, strings.Fields(command)...)
		for _, words := range says {
			if !strings.Contains(out, words) {
				t.Errorf("%s does not say %q:\n%s", command, words, out)
			}
		}
		if code != exit {
			t.Fatalf("%s: exit %d, want %d:\n%s", command, code, exit, out)
		}
	}
	const apply = "apply --auto-approve"

	master.Firewall.Drops.Store(true) // Calico accepts all that a master forwards
	expect("check", 0)
	node.Firewall.Drops.Store(true)
	node.Firewall.NoProxyRules.Store(true)
	node.Firewall.NoCalicoRules.Store(true)
	const policy = "kube-node-1: the iptables chain FORWARD has the policy DROP"
	expect("check", 2, policy, "unit:kube-proxy.service: active, but its rules are gone", "rules:calico", "; fix: `drover")
	expect("status", 2, policy, "kube-proxy.service is active, but its rules are gone", "Calico's rules are gone")
	expect(apply, 0, "warning: "+policy)
	if node.Firewall.NoProxyRules.Load() || node.Firewall.NoCalicoRules.Load() {
		t.Error("the rules are not back")
	}
	expect("check", 2, policy, "-A FORWARD -d 10.128.0.0/9 -j ACCEPT")
	rewrite(t, f, "ssh {\n", "preflight {\n  waive \"forward-policy\" {\n    reason = \"known\"\n  }\n}\nssh {\n")
	expect("check", 0)

	const dropIn = "/etc/systemd/system/kube-proxy.service.d/10-other.conf"
	node.Machine.Edit(func(s *hosttest.State) {
		if err := s.Put(dropIn, "[Service]\nExecStart=\nExecStart=/bin/sleep 9\n", 0o644, "root:root"); err != nil {
			t.Error(err)
		}
	})
	node.Firewall.NoProxyRules.Store(true) // a restart would not help
	expect("check", 2, dropIn)
	expect(apply, 0, "warning: kube-node-1: the drop-in "+dropIn, "nothing to do")
	node.Machine.Edit(func(s *hosttest.State) { delete(s.Files, "/var/lib/kube-proxy/config.yaml") })
	expect(apply, 1, "FAIL  unit-overridden") // it would start the drop-in's command
}

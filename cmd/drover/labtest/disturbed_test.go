package labtest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// tells fails unless a command ends with this exit code and prints all of these words.
func (c *cluster) tells(t *testing.T, command string, exit int, says ...string) {
	t.Helper()
	r := c.drover(t, strings.Fields(command)...)
	for _, words := range says {
		if !strings.Contains(r.Stdout+r.Stderr, words) {
			t.Errorf("it does not say %q: %s", words, r)
		}
	}
	if r.Code != exit {
		t.Errorf("want exit code %d: %s", exit, r)
	}
}

// What others change while all units stay active is named with its fix, and what harms nothing is not.
// It runs before TestDrift restarts kube-proxy, of which no rules are expected for a minute after its start.
func TestDisturbedWhileActive(t *testing.T) {
	const master, node = "kube-master-1", "kube-node-1"
	c := shared(t)
	c.serve(t)

	t.Run("forward policies", func(t *testing.T) {
		t.Cleanup(func() {
			c.ssh(t, master, "iptables -P FORWARD ACCEPT; nft delete table inet site")
			c.ssh(t, node, "iptables -P FORWARD ACCEPT")
		})
		c.ssh(t, master, "iptables -P FORWARD DROP; nft add table inet site") // Calico accepts all that a master forwards
		c.tells(t, "check", 0)
		c.ssh(t, master, "nft 'add chain inet site fw { type filter hook forward priority 0; policy drop; }'")
		c.ssh(t, node, "iptables -P FORWARD DROP")
		const chain, forward = "the nftables chain inet site fw has the policy drop", "the iptables chain FORWARD has the policy DROP"
		c.tells(t, "check", 2, master+": "+chain, node+": "+forward)
		c.tells(t, "preflight", 0, "WARN  forward-policy", chain, forward)
	})

	t.Run("flushed rules", func(t *testing.T) {
		const felix = "$(pgrep -fx 'calico-node -felix')"
		labkit.Await(t, 2*time.Minute, "kube-proxy and Felix have run for a minute", func() error {
			_, err := c.try(t.Context(), node, `for p in $(systemctl show -P MainPID kube-proxy) `+felix+`; do [ $(ps -o etimes= -p $p) -gt 61 ] || exit 1; done`)
			return err
		})
		// Felix would find the loss within 3 minutes, and so now and then before drover does.
		c.ssh(t, node, "kill -STOP "+felix+"; nft flush ruleset")
		c.tells(t, "check", 2, node+": ~ unit:kube-proxy.service: active, but its rules are gone", node+": ~ rules:calico")
		c.ssh(t, node, "kill -CONT "+felix)
		c.apply(t)
		// Felix looks at legacy iptables when it starts, which leaves an empty table there. It must write no rule.
		const rules = `nft list chain ip kube-proxy services && iptables -S FORWARD | grep cali-FORWARD &&
legacy=$(iptables-legacy-save) && ! echo "$legacy" | grep -e ^-A -e cali`
		c.ssh(t, node, rules)
		soon(c.clientsReachPods)(t)
		labkit.Await(t, time.Minute, "Felix to have run for ten seconds", func() error {
			_, err := c.try(t.Context(), node, "[ $(ps -o etimes= -p "+felix+") -ge 10 ]")
			return err
		})
		c.ssh(t, node, rules)
	})

	t.Run("drop-ins", func(t *testing.T) {
		const dir = "/etc/systemd/system/kube-proxy.service.d"
		t.Cleanup(func() { c.ssh(t, node, "rm -r "+dir+"; systemctl daemon-reload") })
		c.ssh(t, node, "mkdir "+dir+"; cd "+dir+`
printf '[Service]\nExecStartPre=/bin/true\n' > 10-harmless.conf
printf '[Service]\nExecStart=\nExecStart=/usr/bin/sleep 1000\n' > 20-other.conf
systemctl daemon-reload; systemctl restart kube-proxy`)
		const says = node + ": the drop-in " + dir + "/20-other.conf replaces ExecStart of kube-proxy.service, which runs /"
		c.tells(t, "check", 2, says)
		c.tells(t, "status", 2, says)
		c.ssh(t, node, "rm "+dir+"/20-other.conf; systemctl daemon-reload")
		c.tells(t, "check", 2, "unit:kube-proxy.service: active, but it runs /")
		c.apply(t)
		// A pod that could not reach the API while the rules were gone may take a while to be Ready again.
		labkit.Await(t, time.Minute, "check finds nothing", func() error {
			if r := c.drover(t, "check"); r.Code != 0 {
				return errors.New(r.String())
			}
			return nil
		})
	})
}

package diagnostics

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Only a rule that blocks the port to every address is listed. Others may protect something.
func TestOutgoingRules(t *testing.T) {
	const ruleset = `table ip kube-proxy { # handle 7
	chain service-6443 { # handle 40
		meta l4proto tcp dnat ip to numgen random mod 1 map { 0 : 10.92.0.11 . 6443 } # handle 85
		tcp dport 6443 drop # handle 86
	}
}
table inet corporate { # handle 12
	chain in { # handle 1
		type filter hook input priority filter; policy accept;
		tcp dport 6443 drop # handle 2
	}
	chain out { # handle 3
		type filter hook output priority filter; policy accept;
		tcp dport 6443 accept # handle 4
		tcp dport 6443 drop # handle 5
		tcp dport { 2379, 6443 } counter packets 4 bytes 240 reject # handle 6
		tcp dport 16443 drop # handle 7
		tcp dport != { 22, 6443 } drop # handle 8
		tcp dport 80 counter packets 6443 bytes 240 drop # handle 9
		ip daddr 192.0.2.0/24 tcp dport 6443 drop # handle 10
		oifname "wan0" tcp dport 6443 drop # handle 11
	}
}
`
	want := []Rule{
		{"inet corporate out", "tcp dport 6443 drop", "5"},
		{"inet corporate out", "tcp dport { 2379, 6443 } counter packets 4 bytes 240 reject", "6"},
	}
	if d := cmp.Diff(want, outgoingRules(ruleset, 6443)); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

package bgp

import (
	"strings"
	"testing"
)

// The finding has the number of prefixes, the limit and the cause. At the limit there is no
// finding.
func TestCrowded(t *testing.T) {
	sessions, routes := healthy()
	sessions[2].Prefixes, sessions[3].Prefixes = 2049, 2048
	found := Verify(testPeering(), sessions, routes)
	if len(found) != 1 || found[0].Kind != ManyPrefixes || found[0].Host != "kube-node-1" {
		t.Fatalf("got %+v", found)
	}
	for _, part := range []string{"2049", "2048", "externalTrafficPolicy: Local"} {
		if !strings.Contains(found[0].Text, part) {
			t.Errorf("%q does not tell %s", found[0].Text, part)
		}
	}
	at := map[string][]Session{"kube-node-1": {
		{Peer: addr("10.90.0.22"), State: Established, Announced: 9999}, // a peer of the node-to-node mesh
		{Peer: addr("10.90.0.5"), State: Established, Announced: 2049},
	}, "kube-node-2": {{Peer: addr("10.90.0.5"), State: Established, Prefixes: 9999, Announced: 2048}}}
	found = CrowdedByHand(testPeering(), at)
	if len(found) != 1 || found[0].Host != "kube-node-1" || !strings.Contains(found[0].Text, "neighbor prod1 maximum-prefix 2048 warning-only") {
		t.Errorf("by hand: %+v", found)
	}
}

// Sessions that the BIG-IP ended at its limit are told once, with the fix.
func TestCutOff(t *testing.T) {
	const head = "BGP neighbor is 10.90.0.21, remote AS 64512, local AS 64512, internal link\n  BGP state = "
	const notified = "\n  Last Reset: 00:00:09, due to BGP Notification sent\n  Notification Error Message: "
	told := func(found []Finding) bool {
		for _, f := range found {
			if f.Kind == PrefixLimit {
				return strings.Contains(f.Text, "cut off kube-node-1 at") && strings.Contains(f.Text, "maximum-prefix 2048 warning-only") && strings.Contains(f.Text, "clear ip bgp")
			}
		}
		return false
	}
	for text, want := range map[string]bool{
		"Idle" + notified + "(Cease/Maximum Number of Prefixes Reached.)":                         true,
		"Idle" + notified + "(Hold Timer Expired/)":                                               false,
		"Established, up for 00:00:05" + notified + "(Cease/Maximum Number of Prefixes Reached.)": false,
	} {
		sessions, err := ParseNeighbors(head + text)
		if found := Verify(testPeering(), sessions, nil); err != nil || told(found) != want {
			t.Errorf("%s: %+v, %v", text, found, err)
		}
	}
}

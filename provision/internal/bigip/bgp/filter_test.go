package bgp

import (
	"slices"
	"strings"
	"testing"
)

const (
	podsLine     = "ip prefix-list drover-prod1 seq 5 permit 10.100.0.0/16 le 26"
	servicesLine = "ip prefix-list drover-prod1 seq 10 permit 10.101.0.0/16 le 32"
	reference    = " neighbor prod1 prefix-list drover-prod1 in"
)

// A BIG-IP without the prefix list gets it, unless the list would reject a route that is in use. In
// that case there is a warning.
func TestFilter(t *testing.T) {
	full := strings.Join(Render(testPeering()), "\n") + "\n"
	without := func(lines ...string) string {
		text := full
		for _, l := range lines {
			if !strings.Contains(text, l+"\n") {
				t.Fatalf("there is no %q", l)
			}
			text = strings.Replace(text, l+"\n", "", 1)
		}
		return text
	}
	former := without(podsLine, servicesLine, reference)
	const own = "B       10.100.0.0/26 [200/0] via 10.90.0.21, external, 00:00:43\nB       10.101.3.4/32 [200/0] via 10.90.0.21, external, 00:00:43\n"
	const anycast = own + "B       192.0.2.0/24 [200/0] via 10.90.0.21, external, 00:00:43\n"
	for name, c := range map[string]struct {
		running, routes string
		want            []string
		warning         string
	}{
		"all is there":        {full, own, nil, ""},
		"an earlier drover's": {former, own, []string{podsLine, servicesLine, "router bgp 64512", reference}, ""},
		"the way of others":   {former, own + "B       192.0.2.0/24 [200/0] via 10.91.0.1, external, 00:00:43\n", []string{podsLine, servicesLine, "router bgp 64512", reference}, ""},
		"another BGPPeer":     {former, anycast, nil, "routes through them to 192.0.2.0/24"},
		"killed in between":   {without(servicesLine, reference), own, []string{servicesLine, "router bgp 64512", reference}, ""},
		"the list was taken":  {without(podsLine, servicesLine), "", []string{podsLine, servicesLine}, ""},
		"a list of others of that name": {former + "ip prefix-list drover-prod1 seq 5 deny 10.0.0.0/8\n", own, nil,
			`a prefix list drover-prod1 that was not made by drover, as it contains "seq 5 deny 10.0.0.0/8"`},
		"a list of their own for the group": {strings.Replace(full, reference, " neighbor prod1 prefix-list OURS in", 1), anycast, nil, ""},
		"a filter of a member's":            {strings.Replace(full, reference, " neighbor 10.90.0.21 distribute-list OURS in", 1), own, nil, ""},
		"edited": {strings.Replace(full, podsLine, "ip prefix-list drover-prod1 seq 5 permit 10.100.0.0/16 ge 27", 1), own,
			[]string{"ip prefix-list drover-prod1 seq 15 permit 10.100.0.0/16 le 26", "no ip prefix-list drover-prod1 seq 5 permit 10.100.0.0/16 ge 27"}, ""},
		"widened, and in use":           {full + "ip prefix-list drover-prod1 permit 192.0.2.0/24\n", anycast, nil, ""},
		"widened for nothing":           {full + "ip prefix-list drover-prod1 permit 192.0.2.0/24\n", own, []string{"no ip prefix-list drover-prod1 permit 192.0.2.0/24"}, ""},
		"widened, and of use to others": {full + "ip prefix-list drover-prod1 permit 192.0.2.0/24\nroute-map R permit 10\n match ip address prefix-list drover-prod1\n", own, nil, ""},
		"said otherwise":                {strings.Replace(full, servicesLine, "ip prefix-list drover-prod1 seq 3 permit 10.101.0.0/16 ge 16", 1), own, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := testPeering().WithLiveState(c.routes, "")
			if err != nil {
				t.Fatal(err)
			}
			p.live.sessions = testPeering().live.sessions
			got, err := Delta(c.running, p)
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("to be entered: %q, %v", got, err)
			}
			if warning := Unfiltered(c.running, p); !strings.Contains(warning, c.warning) || c.warning == "" && warning != "" {
				t.Errorf("warning: %q", warning)
			}
		})
	}
	// While hosts have no sessions, their routes are unknown.
	widened := full + "ip prefix-list drover-prod1 permit 192.0.2.0/24\n"
	for _, text := range []string{former, widened} {
		down := testPeering()
		down.live.sessions = nil
		if got, err := Delta(text, down); err != nil || len(got) > 0 {
			t.Errorf("without sessions: %q, %v", got, err)
		}
	}
	if _, err := testPeering().WithLiveState("% BGP is busy", ""); err == nil {
		t.Error("missing output counts as no routes")
	}
}

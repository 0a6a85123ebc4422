package bgp_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/internal/bigip/bgp"
)

func TestRemoval(t *testing.T) {
	const others = `router bgp 64512
 bgp router-id 10.90.0.5
 neighbor one peer-group
 neighbor one remote-as 64512
 neighbor two peer-group
 neighbor 10.90.0.21 peer-group one
 neighbor 10.90.0.9 peer-group two
 neighbor 10.90.0.11 peer-group one
 neighbor 192.0.2.1 remote-as 65000
!
`
	const own = "ip prefix-list drover-one seq 5 permit 10.100.0.0/16 le 26\nip prefix-list drover-one seq 10 permit 10.101.0.0/16 le 32\n"
	for name, c := range map[string]struct {
		text string
		want []string
		uid  string
		left bool
	}{
		"nothing there":     {"", nil, "", false},
		"others alone":      {"router bgp 64512\n neighbor two peer-group\n neighbor 10.90.0.9 peer-group two\n!\n", nil, "", false},
		"the group is left": {"router bgp 64512\n neighbor one peer-group\n!\n", []string{"router bgp 64512", " no neighbor one peer-group"}, "", false},
		"among others": {others, []string{
			"router bgp 64512", " no neighbor 10.90.0.11 peer-group one", " no neighbor 10.90.0.21 peer-group one", " no neighbor one peer-group",
		}, "", false},
		"another cluster's of that name": {strings.Replace(others, "10.90.0.21", "10.90.1.21", 1), nil, "", true},
		"our own, with a neighbor that is known no more": {
			strings.Replace(strings.Replace(others, "10.90.0.21", "10.90.1.21", 1), " neighbor one peer-group", " neighbor one peer-group\n neighbor one description drover cluster AB:CD", 1),
			[]string{"router bgp 64512", " no neighbor 10.90.0.11 peer-group one", " no neighbor 10.90.1.21 peer-group one", " no neighbor one peer-group"}, "AB:CD", false,
		},
		"with its prefix list": {"router bgp 64512\n neighbor one peer-group\n neighbor one prefix-list drover-one in\n!\nip prefix-list drover-one seq 7 permit any\n",
			[]string{"router bgp 64512", " no neighbor one peer-group", "exit", "no ip prefix-list drover-one"}, "", false},
		"the prefix list is left":                    {own, []string{"no ip prefix-list drover-one"}, "", false},
		"a prefix list of that name, made by others": {own + "ip prefix-list drover-one seq 7 permit any\n", nil, "", false},
		"a prefix list that others refer to":         {own + "route-map out permit 10\n match ip address prefix-list drover-one\n!\n", nil, "", false},
	} {
		// The AS number on the BIG-IP is used, not that of the inventory.
		got, err := bgp.Removal(c.text, bgp.Peering{Cluster: "one", LocalAS: 1, UID: c.uid,
			PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16"), BlockSize: 26,
			Known: []netip.Addr{netip.MustParseAddr("10.90.0.11"), netip.MustParseAddr("10.90.0.21")}})
		if d := cmp.Diff(c.want, got); d != "" || (err != nil) != c.left {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, d)
		}
	}
}

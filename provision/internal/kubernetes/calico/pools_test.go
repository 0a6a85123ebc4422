package calico

import (
	"net/netip"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// A pool that held the pods or the Services would keep them from being announced.
func TestKeepSourcePools(t *testing.T) {
	for given, want := range map[string]string{
		"10.20.0.0/16 192.0.2.7/32":              "10.20.0.0/16 192.0.2.7/32",
		"10.20.1.0/24 10.20.0.0/16 10.20.0.0/16": "10.20.0.0/16",
		"10.96.0.0/13":                           "10.96.0.0/14 10.102.0.0/15",
		"10.100.3.0/24":                          "",
		"10.20.0.0/16 0.0.0.0/0":                 "",
	} {
		n := Network{PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16")}
		for _, p := range strings.Fields(given) {
			n.KeepSource = append(n.KeepSource, netip.MustParsePrefix(p))
		}
		var got []string
		for _, o := range keepSourcePools(n) {
			cidr, _, _ := unstructured.NestedString(o.Object, "spec", "cidr")
			got = append(got, cidr)
		}
		translates, written, _ := unstructured.NestedBool(pool(n).Object, "spec", "natOutgoing")
		if strings.Join(got, " ") != want || !written || translates == strings.HasSuffix(given, "/0") {
			t.Errorf("%s: pools %q, natOutgoing %t", given, got, translates)
		}
	}
}

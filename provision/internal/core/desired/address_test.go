package desired

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
)

func TestUnitsAwaitTheAddressUnlessItIsWaived(t *testing.T) {
	c := &inventory.Cluster{}
	c.Preflight.Waivers = []inventory.Waiver{{Check: "address-absent", Hosts: []string{"behind-nat"}}}
	unit, err := manifests.KubeProxy{}.Unit()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"usual": true, "behind-nat": false} {
		b := newBuilder(Inputs{Cluster: c})
		b.file(inventory.Host{Name: name, Address: netip.MustParseAddr("10.90.0.21")}, rendering{File: unit})
		if text := string(b.out[0].(resource.File).Content); strings.Contains(text, "show to 10.90.0.21") != want {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

package desired

import (
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// kube-proxy starts when it can log in with the kubelet's certificate.
func TestKubeProxyWaitsForItsRights(t *testing.T) {
	c, problems := inventory.Load("../../../../examples/lab")
	if c == nil {
		t.Fatal(problems)
	}
	in := Inputs{Cluster: c, Lock: artifact.Lock{Files: map[string]string{}}}
	for _, r := range artifact.All(c) {
		in.Lock.Files[r.Path] = "sha256:" + strings.Repeat("0", 64)
	}
	b, h := newBuilder(in), c.KubeNodes[0]
	b.versions = map[string]string{}
	if err := b.kubeProxy(h, nil); err != nil {
		t.Fatal(err)
	}
	unit := resource.UnitID(h.Name, manifests.KubeProxyUnit)
	for _, order := range [][2]plan.ID{
		{proxyBindingID(), unit},
		{joinID(h), unit},
	} {
		if !slices.ContainsFunc(b.items, func(i plan.Item) bool { return i.ID == order[1] && slices.Contains(i.Needs, order[0]) }) {
			t.Errorf("%s does not wait for %s", order[1], order[0])
		}
	}
}

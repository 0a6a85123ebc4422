package desired

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// Reads lists exactly what the resources of each host read, in one state of the cluster or another. Anything less would
// cost a second probe, and anything more would be read for nothing in each run.
func TestReads(t *testing.T) {
	// The examples differ in every setting that the lists depend on, except for those that are turned round here.
	settings := map[string]func(*Inputs){
		"as it is": func(*Inputs) {},
		"turned round": func(in *Inputs) {
			in.Verify, in.Cluster.Artifacts.Registry, in.Cluster.BigIPs = true, "", nil
			in.Cluster.Packages.Install = !in.Cluster.Packages.Install
		},
	}
	for _, path := range examples {
		for name, set := range settings {
			t.Run(path+" "+name, func(t *testing.T) {
				in := bare(t, path)
				in.HostServices = func(string) hostservices.Found {
					return hostservices.Found{Network: manifests.NetworkServices{NetworkManager: true, Networkd: true}}
				}
				set(&in)
				rs, err := Build(in)
				if err != nil {
					t.Fatal(err)
				}
				later, err := Build(eventful(t, in))
				if err != nil {
					t.Fatal(err)
				}
				for _, h := range in.Cluster.Hosts() {
					listed, err := Reads(in.Cluster, h.Role, in.Verify)
					if err != nil {
						t.Fatal(err)
					}
					readsExactly(t, h, slices.Concat(rs, later), listed)
				}
			})
		}
	}
}

func TestBalancerReads(t *testing.T) {
	for _, path := range examples {
		in := bare(t, path)
		rs, err := Balancers(in)
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range in.Cluster.Hosts() {
			readsExactly(t, h, rs, BalancerReads(in.Cluster))
		}
	}
}

func readsExactly(t *testing.T, h inventory.Host, rs []resource.Resource, listed probe.Scope) {
	t.Helper()
	var scopes []probe.Scope
	for _, r := range rs {
		if r.Item().ID.Host() == h.Name {
			scopes = append(scopes, r.Scope())
		}
	}
	if d := cmp.Diff(listed, probe.Union(scopes...), cmpopts.EquateComparable(netip.Prefix{})); d != "" {
		t.Errorf("%s (-listed in reads.go +read by its resources):\n%s", h.Name, d)
	}
}

// bare returns the inputs for hosts that have nothing yet.
func bare(t *testing.T, path string) Inputs {
	t.Helper()
	bundle, err := trust.Generate(noon)
	if err != nil {
		t.Fatal(err)
	}
	return Inputs{
		Cluster: load(t, path, sure), Lock: artifact.Lock{Files: map[string]string{}}, Bundle: bundle, CalicoManifest: manifest(t),
		NewCluster: true, Unreachable: func(string) bool { return false }, Now: func() time.Time { return noon },
	}
}

// eventful returns the inputs for a cluster with all that adds resources: it has been recovered, its CAs are being
// rotated, a master joins, and all programs are upgraded.
func eventful(t *testing.T, in Inputs) Inputs {
	t.Helper()
	for in.Bundle.Authority(pki.ClusterCA).Describe().KeyID == in.Bundle.UID() {
		var err error
		if in.Bundle, err = in.Bundle.Advance(trust.CA, noon); err != nil {
			t.Fatal(err)
		}
	}
	joins := in.Cluster.KubeMasters[0]
	in.NewCluster, in.Recovery.Number, in.Joining = false, 1, []cluster.Machine{{Name: joins.Name, Address: joins.Address}}
	in.Upgrade, in.Installed = true, func(string, string) (string, string) { return "0.0.1", "" }
	return in
}

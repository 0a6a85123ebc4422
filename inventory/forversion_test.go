package inventory

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory/internal/upstream"
)

func TestArgsForAnotherVersion(t *testing.T) {
	all := Args{
		"v": {"2"}, "concurrent-disruption-syncs": {"2"}, "feature-gates": {"kube:HPAGeneration=true,SidecarContainers=true", "AllBeta=false"},
	}
	for version, want := range map[string]Args{
		"1.36.7": {"v": {"2"}, "feature-gates": {"SidecarContainers=true", "AllBeta=false"}},
		"1.37.2": {"v": {"2"}, "concurrent-disruption-syncs": {"2"}, "feature-gates": {"kube:HPAGeneration=true", "AllBeta=false"}},
	} {
		if diff := cmp.Diff(want, all.For("kube-controller-manager", version)); diff != "" {
			t.Errorf("%s: %s", version, diff)
		}
	}
	if got := all.For("kube-controller-manager", "1.99.0"); len(got) != 3 || len(got["feature-gates"]) != 3 {
		t.Errorf("an unknown version: %v", got)
	}
	server := Args{"runtime-config": {"api/all=true,scheduling.k8s.io/v1beta1/workloads=true"}, "enable-admission-plugins": {"Future"}}
	if diff := cmp.Diff(Args{"runtime-config": {"api/all=true"}}, server.For("kube-apiserver", "1.36.7")); diff != "" {
		t.Error(diff)
	}
}

func TestSettingsForAnotherVersion(t *testing.T) {
	all := Settings{"maxPods": 1, "featureGates": map[string]any{"HPAGeneration": true}}
	if diff := cmp.Diff(Settings{"maxPods": 1}, all.For("1.36.7")); diff != "" {
		t.Error(diff)
	}
	if got := all.For("1.37.2"); len(got) != 2 || len(all["featureGates"].(map[string]any)) != 1 {
		t.Errorf("%v of %v", got, all)
	}
}

// Each supported version has its lists, and each flag that it has lost has a replacement on record.
func TestSupportedVersionsAreOnRecord(t *testing.T) {
	s := SupportedVersions()
	for _, list := range []string{"etcd", upstream.EtcdGates, upstream.Gates, upstream.Plugins, upstream.APIs, "kubelet", "kube-proxy", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		want := s.Kubernetes
		if list == "etcd" || list == upstream.EtcdGates {
			want = s.Etcd
		}
		if got := upstream.Minors(list); !slices.Equal(got, want) {
			t.Fatalf("%s: %v", list, got)
		}
		before, _ := upstream.Names(list, want[0])
		after, version := upstream.Names(list, want[1])
		for _, name := range before {
			if list != upstream.Gates && list != upstream.EtcdGates && !slices.Contains(after, name) && Instead(list, version, name) == "" {
				t.Errorf("nothing is on record for %s of %s", name, list)
			}
		}
	}
}

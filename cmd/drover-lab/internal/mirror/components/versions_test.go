package components

import (
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/examples/lab"
	"github.com/droverctl/drover/inventory"
)

func TestSetsForVersions(t *testing.T) {
	versions := inventory.DefaultVersions().ByName()
	if sets, missing, err := For(versions); sets != nil || missing != nil || err != nil {
		t.Errorf("the defaults need %q, and lack %q: %v", sets, missing, err)
	}
	versions["kubernetes"], versions["containerd"], versions["runc"], versions["etcd"] = "1.36.7", "2.2.9", "1.3.6", "3.6.1"
	sets, missing, err := For(versions)
	if err != nil || !slices.Equal(sets, []string{"minor-containerd", "minor-kubernetes", "minor-runc"}) {
		t.Errorf("%q, %v", sets, err)
	}
	if len(missing) != 1 || !strings.Contains(missing[0], "no recipe for etcd 3.6.1,") || !strings.HasSuffix(missing[0], "3.6.16, 3.6.17, 3.7.4") {
		t.Errorf("%q", missing)
	}

	all, err := recipes(lab.Components)
	if err != nil {
		t.Fatal(err)
	}
	chosen, err := builder{cache: Cache{Dir: t.TempDir()}, recipes: all, options: Options{Also: sets}}.plan()
	for name, want := range map[string]bool{"kubernetes": true, "minor-kubernetes": true, "minor-etcd": false} {
		if slices.ContainsFunc(chosen, func(p planned) bool { return p.wanted && p.recipe.name == name }) != want {
			t.Errorf("%s is to be built: %v (%v)", name, want, err)
		}
	}
}

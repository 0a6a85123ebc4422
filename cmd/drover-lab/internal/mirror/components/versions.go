package components

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/examples/lab"
)

// For returns the optional sets that hold the given versions, which are by component, such as "etcd". For each version
// that no set holds, missing has a sentence.
func For(versions map[string]string) (sets, missing []string, err error) {
	all, err := recipes(lab.Components)
	if err != nil {
		return nil, nil, err
	}
	for _, component := range slices.Sorted(maps.Keys(versions)) {
		want := versions[component]
		var have []string
		for _, r := range all {
			held := r.versionsOf(component)
			if r.optional && slices.Contains(held, want) {
				sets = append(sets, r.name)
			}
			have = append(have, held...)
		}
		if !slices.Contains(have, want) {
			slices.Sort(have)
			missing = append(missing, fmt.Sprintf("the lab has no recipe for %s %s, so its mirror does not serve it. It can serve %s",
				component, want, strings.Join(have, ", ")))
		}
	}
	return sets, missing, nil
}

// versionsOf returns the versions of a component that r gives to the mirror.
func (r recipe) versionsOf(component string) (versions []string) {
	if len(r.releases) > 0 && slices.Contains(strings.Split(r.name, "-"), component) {
		return []string{r.version}
	}
	for _, image := range r.images { // pause has no release file
		if tag, ok := strings.CutPrefix(image, "registry.k8s.io/pause:"); ok && component == "pause" {
			versions = append(versions, tag)
		}
	}
	return versions
}

package desired

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// addresses returns the step that records the addresses of the hosts of this run in the cluster. drover's
// controller approves a kubelet's serving certificate only for that address. A host that the inventory omits keeps
// its entry; it is deleted together with the host's Node.
func (b *builder) addresses() resource.Step {
	want := map[string]string{}
	needs := []plan.ID{resource.GateID(gateAPI)}
	var replaced []string // their entries are deleted during this run, with the Nodes of the previous machines
	for _, h := range b.Cluster.Hosts() {
		if b.Only != nil && !b.Only(h.Name) {
			continue
		}
		want[h.Name] = h.Address.String()
		if j := b.joiner(h.Name); j != nil && j.Node.UID != "" {
			replaced, needs = append(replaced, h.Name), append(needs, removal.FormerGone(*j)...)
		} else if f, ok := b.Former[h.Name]; ok {
			replaced, needs = append(replaced, h.Name), append(needs, removal.FormerGone(f)...)
		}
	}
	written := false
	return resource.Step{
		ID: plan.NewID(plan.ClusterHost, "addresses", "hosts"), Needs: needs,
		Want: plan.State{"addresses": "recorded"}, Content: resource.ContentOf(want),
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			api, err := seen.Cluster.API(ctx)
			if err != nil {
				return nil, err
			}
			have, err := api.HostAddresses(ctx)
			if err != nil || len(have) == 0 {
				return nil, err
			}
			if !written {
				maps.DeleteFunc(have, func(name, _ string) bool { return slices.Contains(replaced, name) })
			}
			changes := addressChanges(have, want)
			if len(changes) == 0 {
				if listed, err := api.HostsListed(ctx); err != nil || !listed {
					return plan.State{"addresses": "the ClusterRole " + manifests.HostsRole + " names other hosts"}, err
				}
			}
			return addressState(have, changes), nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return wait.For(ctx, wait.Condition{
				What: "the API to accept the addresses of the hosts", Limit: nodeLimit, Obstacle: w.NoWrites,
				Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
					have, err := api.HostAddresses(ctx)
					if err == nil {
						err = api.SetHostAddresses(ctx, addressChanges(have, want))
					}
					written = err == nil
					return err
				}),
			}, w.Waiting)
		},
	}
}

// addressChanges returns the entries to set, by name. "" deletes the entry of a host whose address another host
// has taken over.
func addressChanges(have, want map[string]string) map[string]string {
	changes, taken := map[string]string{}, make(map[string]bool, len(want))
	for name, address := range want {
		taken[address] = true
		if have[name] != address {
			changes[name] = address
		}
	}
	for name, address := range have {
		if want[name] == "" && taken[address] {
			changes[name] = ""
		}
	}
	return changes
}

// addressState describes the changes for a plan.
func addressState(have, changes map[string]string) plan.State {
	if len(changes) == 0 {
		return plan.State{"addresses": "recorded"}
	}
	var words []string
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		switch was, is := have[name], changes[name]; {
		case was == "":
			words = append(words, fmt.Sprintf("%s is new at %s", name, is))
		case is == "":
			words = append(words, fmt.Sprintf("%s is no longer at %s", name, was))
		default:
			words = append(words, fmt.Sprintf("%s moves from %s to %s", name, was, is))
		}
	}
	return plan.State{"addresses": listing.Short(words, 3)}
}

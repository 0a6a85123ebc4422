package desired

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the company's own part of drover's objects: its names, its networks and its users.

// coreDNS returns the settings of the cluster's DNS.
func (b *builder) coreDNS() manifests.CoreDNS {
	c := b.Cluster.CoreDNS
	dns := manifests.CoreDNS{
		Image: b.Lock.Image(b.Cluster, artifact.CoreDNSImage(b.Cluster)), Address: b.Cluster.DNSAddress(), Replicas: c.Replicas,
		Forwarders: c.Forwarders, Hosts: c.Hosts, Zones: map[string][]string{},
	}
	for _, z := range c.Zones {
		dns.Zones[z.Name] = z.Servers
	}
	return dns
}

// issuers returns the providers of the oidc blocks.
func issuers(c *inventory.Cluster) (all []manifests.Issuer) {
	for _, o := range c.OIDC {
		all = append(all, manifests.Issuer{
			URL: o.Issuer, Audience: o.ClientID, CA: o.CA, UsernameClaim: o.UsernameClaim, GroupsClaim: o.GroupsClaim,
			Prefix: o.Prefix(), RequiredClaims: o.RequiredClaims, Roles: o.Roles,
		})
	}
	return all
}

// editOf returns the field of an object that the inventory has attributes for, or nil.
func editOf(o *unstructured.Unstructured) *resource.Edit {
	switch {
	case o.GetKind() == "ConfigMap" && o.GetName() == "coredns":
		wanted, _, _ := unstructured.NestedString(o.Object, "data", "Corefile")
		return &resource.Edit{Field: []string{"data", "Corefile"}, Keep: func(have any) string { return keepCorefile(fmt.Sprint(have), wanted) }}
	case o.GetKind() == calico.PoolKind().Kind && o.GetName() == calico.PoolName:
		return &resource.Edit{Field: []string{"spec", "natOutgoing"}, Keep: func(have any) string {
			if have == true {
				return "taking 0.0.0.0/0 out of keep_source in the calico block would keep it"
			}
			return `calico { keep_source = ["0.0.0.0/0"] } would keep it, or a list of the networks that need it`
		}}
	}
	return nil
}

// The lines of a Corefile that the inventory has attributes for.
var (
	serverBlock = regexp.MustCompile(`^(?:dns://)?([\w.-]+)(?::53)?\s*\{$`)
	forwardLine = regexp.MustCompile(`^forward\s+(\S+)((?:\s+[\d.:]+)+)`)
	hostsLine   = regexp.MustCompile(`^(\d+\.\d+\.\d+\.\d+)\s+(\S+)`)
)

// keepCorefile names the attributes for what the Corefile have has, and wanted lacks.
func keepCorefile(have, wanted string) string {
	var attributes []string
	zone, depth := ".", 0
	for line := range strings.Lines(have) {
		line = strings.TrimSpace(line)
		if m := serverBlock.FindStringSubmatch(line); m != nil && depth == 0 {
			zone = cmp.Or(strings.Trim(m[1], "."), ".")
		}
		depth += strings.Count(line, "{") - strings.Count(line, "}")
		if zone == "." && strings.Contains(wanted, " "+line+"\n") {
			continue
		}
		if m := hostsLine.FindStringSubmatch(line); m != nil {
			attributes = append(attributes, fmt.Sprintf("hosts = { %q = %q }", m[2], m[1]))
		} else if m := forwardLine.FindStringSubmatch(line); m != nil {
			servers := `["` + strings.Join(strings.Fields(m[2]), `", "`) + `"]`
			if name := cmp.Or(strings.Trim(m[1], "."), zone); name == "." {
				attributes = append(attributes, "forwarders = "+servers)
			} else {
				attributes = append(attributes, fmt.Sprintf("zone %q { servers = %s }", name, servers))
			}
		}
	}
	if attributes == nil {
		return "no attribute would keep it: the coredns block has only zone, forwarders and hosts"
	}
	return "in the coredns block, " + strings.Join(attributes, " and ") + " would keep it"
}

// unwanted returns the step that deletes the roles of groups and the networks of keep_source that drover has made, and
// that are no longer among its resources.
func (b *builder) unwanted(needs []plan.ID) resource.Step {
	wanted := map[kube.Key]bool{}
	for _, r := range b.out {
		if o, ok := r.(resource.Object); ok {
			wanted[kube.KeyOf(o.Object)] = true
		}
	}
	list := func(ctx context.Context, api *kube.Client) ([]kube.Ref, error) {
		own, err := api.Owned(ctx, calico.PoolKind(), schema.GroupKind{Group: rbacv1.GroupName, Kind: "ClusterRoleBinding"})
		return slices.DeleteFunc(own, func(o kube.Ref) bool {
			return wanted[o.Key] || !strings.HasPrefix(o.Name, manifests.IssuerBindings) && !strings.HasPrefix(o.Name, calico.KeepSourcePools)
		}), err
	}
	const key = "objects of an earlier inventory"
	return resource.Step{
		ID: plan.NewID(plan.ClusterHost, "objects", "unwanted"), Needs: needs, Want: plan.State{key: "none"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			api, err := seen.Cluster.API(ctx)
			if errors.Is(err, cluster.ErrNoCluster) {
				return nil, err
			}
			var refs []kube.Ref
			if err == nil {
				refs, err = list(ctx, api)
			}
			if err != nil { // as with an object, that stops no other repair
				return plan.Unseen(), nil //nolint:nilerr // the step looks again
			}
			var names []string
			for _, o := range refs {
				names = append(names, o.Key.String())
			}
			return plan.State{key: cmp.Or(strings.Join(names, ", "), "none")}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return wait.For(ctx, wait.Condition{
				What: "the API to delete the " + key, Limit: nodeLimit, Obstacle: w.NoWrites,
				Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
					refs, err := list(ctx, api)
					for _, o := range refs {
						err = cmp.Or(err, api.Delete(ctx, o))
					}
					return err
				}),
			}, w.Waiting)
		},
	}
}

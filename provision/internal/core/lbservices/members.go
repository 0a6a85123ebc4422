package lbservices

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
)

// Members checks on the BIG-IPs that the controller has drained the pool members on one node.
type Members struct {
	settings lbconfig.Config
	node     string
	nodeOf   map[netip.Addr]string // for the addresses of all nodes with kube.NodeState.MembersDrained, and of their pods
	// unattended is how many Services are on BIG-IPs although the controller has no settings.
	unattended int
}

// HasSettings reports whether the controller has settings for Services, as it may have without a services block.
func HasSettings(ctx context.Context, api *kube.Client) (bool, error) {
	secret, err := api.Get(ctx, secretRef())
	return secret != nil, err
}

// MembersOn asks the API which members are on a node for which kube.Client.DrainMembers was called. The BIG-IPs to
// check are those of the controller's settings, which may be more or fewer than the inventory's, known, has.
func MembersOn(ctx context.Context, api *kube.Client, node string, known []lbconfig.Device) (m Members, err error) {
	m = Members{node: node, nodeOf: map[netip.Addr]string{}}
	if m.settings, err = liveSettings(ctx, api); err != nil {
		return m, err
	}
	if len(m.settings.Devices) == 0 {
		served, err := listServices(ctx, api, lbconfig.Config{})
		m.unattended = len(served)
		return m, err
	}
	for i, d := range m.settings.Devices {
		if j := slices.IndexFunc(known, func(k lbconfig.Device) bool { return same(d, k) }); j >= 0 && d.Login().Password == "" {
			m.settings.Devices[i] = d.With(known[j].Login())
		}
	}
	nodes, err := api.NodeStates(ctx)
	if err != nil {
		return m, err
	}
	for _, n := range nodes {
		if !n.MembersDrained {
			continue
		}
		pods, err := api.PodsOn(ctx, n.Name)
		if err != nil {
			return m, err
		}
		m.nodeOf[n.Address] = n.Name
		for _, p := range pods {
			if address, err := netip.ParseAddr(p.Status.PodIP); err == nil {
				m.nodeOf[address] = n.Name
			}
		}
	}
	return m, nil
}

// FetchLogins gets from the masters the logins of the BIG-IPs that the inventory omits.
func (m Members) FetchLogins(ctx context.Context, w resource.Env) {
	for i, d := range m.settings.Devices {
		for _, master := range w.Cluster.Masters {
			if m.settings.Devices[i].Login().Password != "" {
				break
			}
			var login lbconfig.Login
			if h, err := w.Secrets(ctx, master.Name); err == nil { // Drained says what is lacking
				res, _ := h.Probe(ctx, host.Cmd{Argv: []string{"cat", lbconfig.LoginPath(d.Name)}})
				_ = json.Unmarshal(res.Stdout, &login)
			}
			m.settings.Devices[i] = d.With(login)
		}
	}
}

// Drained reads all BIG-IPs. It returns an error if one cannot be read, or sends new connections to the node although
// the pool has enough members elsewhere to take them.
func (m Members) Drained(ctx context.Context, masters cluster.Masters) error {
	if m.unattended > 0 {
		return diag.FixInline.Wrap(fmt.Errorf("nothing updates the pools of %s, because the Secret %s is missing", listing.Count(m.unattended, "Service"), lbconfig.SecretName),
			"`drover apply` writes it")
	}
	held, errs := ReadAll(ctx, masters, m.settings.Devices, m.settings.ClusterID)
	for i, d := range m.settings.Devices {
		if left := m.serving(held[i].Services); errs[i] == nil && len(left) > 0 {
			errs[i] = diag.FixInline.Wrap(fmt.Errorf("%s still sends clients of %s to the node", d.Name, listing.Short(left, namedServices)),
				"`drover status` shows whether a controller leads and can use the BIG-IP")
		}
	}
	return errors.Join(errs...)
}

// serving names the Services with a member on the node that is yet to be drained.
func (m Members) serving(services []ltm.State) (names []string) {
	waits := func(p ltm.PortState) bool {
		var leaving, staying int
		open := false
		for _, s := range p.Members {
			switch node := m.nodeOf[s.Addr.Addr()]; {
			case node != "" && !s.Down && !s.Foreign:
				leaving++
				open = open || node == m.node && !s.Draining
			case s.Serves():
				staying++
			}
		}
		return open && lbconfig.MayDrain(leaving, staying)
	}
	for _, s := range services {
		if slices.ContainsFunc(s.Ports, waits) {
			names = append(names, s.Namespace+"/"+s.Name)
		}
	}
	return names
}

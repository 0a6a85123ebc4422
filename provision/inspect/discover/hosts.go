package discover

import (
	"context"
	"errors"
	"maps"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/discover/fromhosts"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
)

// Draft is a generated first inventory.
type Draft = fromhosts.Draft

// DraftRequest is the input of DraftInventory.
type DraftRequest struct {
	Cluster string        // the name of the cluster
	Hosts   []string      // SSH destinations
	Masters []string      // a subset of Hosts; nil selects them by name
	SSH     inventory.SSH // empty fields come from ssh_config
}

// DraftInventory gathers facts from hosts and generates an inventory of them. It changes nothing and needs no
// root access. If any host is unreachable, no draft is returned: it might omit a master, or choose a cluster
// network that overlaps one of that host's.
func DraftInventory(ctx context.Context, r DraftRequest, o fleet.Options) (d Draft, unreachable map[string]error, err error) {
	s := observed.ReadOnly(&inventory.Cluster{SSH: r.SSH}, o)
	defer s.Fleet.Close()
	var hosts []inventory.Host
	for _, name := range r.Hosts {
		how := r.SSH
		how.Address, how.Become = name, "" // no sudo: gathering these facts needs no root
		hosts = append(hosts, inventory.Host{Name: name, SSH: how})
	}
	unreachable = s.Fleet.ConnectAll(ctx, hosts, nil)
	seen, failed := readiness.SurveyHosts(ctx, s, inventory.Names(hosts))
	maps.Copy(unreachable, failed)
	in := fromhosts.Inputs{Cluster: r.Cluster, Masters: r.Masters, SSH: r.SSH}
	for _, name := range r.Hosts {
		f, ok := seen[name]
		if ok && !f.NetworkSeen {
			unreachable[name] = errors.New("its networks are not known, as it has no command `ip`: install iproute2 there")
		}
		if ok {
			at := s.Fleet.Reached(name)
			in.Hosts = append(in.Hosts, fromhosts.Host{Given: name, Address: at.Address, Port: at.Port, HostKey: at.HostKey, Facts: f})
		}
	}
	if len(unreachable) > 0 {
		return Draft{}, unreachable, nil
	}
	d, err = fromhosts.Write(in)
	return d, nil, err
}

package provision

import (
	"context"
	"errors"
	"maps"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/draft"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/readiness"
)

// Draft is a first inventory.
type Draft = draft.Draft

// DraftRequest is what a first inventory is asked for with.
type DraftRequest struct {
	Cluster string        // its name
	Hosts   []string      // as ssh would be told to reach them
	Masters []string      // of the hosts; nil: chosen by their names
	SSH     inventory.SSH // what is empty is left to ssh_config
}

// DraftInventory asks hosts that no inventory names yet what they are, and writes an
// inventory of them. It only looks, and needs no root there. unreachable are the hosts that could
// not be asked, and why; if there are any, there is no draft: it would name networks that
// such a host may use, and a list of masters that may be short of one.
func DraftInventory(ctx context.Context, r DraftRequest, o Options) (d Draft, unreachable map[string]error, err error) {
	s := observed.ReadOnly(&inventory.Cluster{SSH: r.SSH}, o.Options)
	defer s.Fleet.Close()
	var hosts []inventory.Host
	for _, name := range r.Hosts {
		how := r.SSH
		how.Address, how.Become = name, ""
		hosts = append(hosts, inventory.Host{Name: name, SSH: how})
	}
	unreachable = s.Fleet.ConnectAll(ctx, hosts, nil, nil)
	seen, failed := readiness.SurveyHosts(ctx, s, inventory.Names(hosts))
	maps.Copy(unreachable, failed)
	in := draft.Inputs{Cluster: r.Cluster, Masters: r.Masters, SSH: r.SSH}
	for _, name := range r.Hosts {
		f, ok := seen[name]
		if ok && !f.NetworkSeen {
			unreachable[name] = errors.New("its networks are not known, as it has no command `ip`: install iproute2 there")
		}
		if ok {
			at := s.Fleet.Reached(name)
			in.Hosts = append(in.Hosts, draft.Host{Given: name, Address: at.Address, Port: at.Port, HostKey: at.HostKey, Facts: f})
		}
	}
	if len(unreachable) > 0 {
		return Draft{}, unreachable, nil
	}
	d, err = draft.Write(in)
	return d, nil, err
}

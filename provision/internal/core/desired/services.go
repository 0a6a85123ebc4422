package desired

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// services adds what the controller's load balancer loop needs in the API and on the masters, if a BIG-IP has a services block.
func (b *builder) services(needs []plan.ID) error {
	if len(b.Cluster.ServingBigIPs()) == 0 {
		return nil
	}
	objects, err := manifests.LoadBalancerLoop{Kubernetes: b.Cluster.Kubernetes}.Objects()
	if err != nil {
		return err
	}
	b.apply(objects, needs)
	masters, before := b.hosts(b.Cluster.KubeMasters), slices.Clone(needs)
	if b.Only != nil {
		masters = slices.DeleteFunc(masters, func(m inventory.Host) bool { return !b.Only(m.Name) })
	}
	for _, login := range lbservices.Logins(b.Cluster, b.Bundle.UID, masters, needs) {
		before = append(before, b.add(login).ID)
	}
	installs := b.Controller.Path != ""
	for _, m := range masters {
		if installs { // the controller of an earlier drover looks for the passwords in the Secret
			before = append(before, resource.UnitID(m.Name, manifests.ControllerUnit))
		}
	}
	settings := lbservices.Settings(b.Cluster, b.Bundle.UID, before, installs && b.Controller.HasVersion() && len(masters) == len(b.Cluster.KubeMasters))
	settings.Leave = b.Only != nil // a run for some hosts changes no Service
	b.add(settings)
	return nil
}

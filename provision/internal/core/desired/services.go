package desired

import (
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/plan"
)

// services adds what the controller's load balancer loop needs in the API, if a BIG-IP has a services block.
func (b *builder) services(needs []plan.ID) error {
	if len(b.Cluster.ServingBigIPs()) == 0 {
		return nil
	}
	objects, err := manifests.LoadBalancerLoop{Kubernetes: b.Cluster.Kubernetes}.Objects()
	if err != nil {
		return err
	}
	b.apply(objects, needs)
	settings := lbservices.Settings(b.Cluster, b.Bundle.UID, needs)
	settings.Leave = b.Only != nil // a run for some hosts changes no Service
	b.add(settings)
	return nil
}

package desired

import (
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/plan"
)

// controller adds drover's own controller to a master. No other resource needs it. It is not part of the host's
// fact either, which must be the same for callers that cannot install it.
func (b *builder) controller(h inventory.Host) error {
	if b.Controller.Path == "" && b.Installed != nil {
		if version, _ := b.Installed(h.Name, manifests.ControllerName); version == "" {
			return nil
		}
	}
	etcd := b.Cluster.Etcd
	unit := manifests.Controller{
		SnapshotEvery: etcd.SnapshotEvery.Duration(), SnapshotDirectory: etcd.SnapshotDirectory, SnapshotCommand: etcd.SnapshotCommand,
		BackupRecipients: etcd.BackupRecipients, CertificateLifetime: b.shortLifetime(), ExposeMetrics: b.Cluster.ExposeMetrics,
	}
	files, err := b.rendered.all(unit, unit.Files)
	if err != nil {
		return err
	}
	config, err := b.kubeconfig(h, manifests.ControllerKubeconfig, manifests.ControllerUser, manifests.ControllerName)
	if err != nil {
		return err
	}
	// The binary is sent while the run only waits for Calico's pods, so that it delays nothing.
	needs := []plan.ID{kubeletID(h)}
	for _, o := range b.network {
		needs = append(needs, resource.ObjectID(o))
	}
	program := b.add(b.controllerProgram(h, needs))
	// The program counts without its version, so that all versions of drover want the same unit.
	inputs := slices.Concat(b.files(h, files), []plan.Item{{ID: program.ID}, config, b.sharedItem(h, pki.CANamed(pki.ClusterCA).Cert)},
		b.certificates(h, pki.MasterCertificates(b.trustCluster(), pki.Host{Name: h.Name, Address: h.Address}), nil, manifests.ControllerName))
	b.add(resource.Unit{Host: h.Name, Name: manifests.ControllerUnit, Inputs: inputs})
	return nil
}

func (b *builder) controllerProgram(h inventory.Host, needs []plan.ID) resource.Program {
	return resource.Program{Host: h.Name, Name: manifests.ControllerName, Unit: manifests.ControllerUnit, Binary: b.Controller, Verify: b.Verify, Needs: needs}
}

// OfController reports whether a resource on a host belongs to drover's own controller. The host's other
// changes go on if it fails.
func OfController(id plan.ID) bool { return strings.Contains(id.What(), manifests.ControllerName) }

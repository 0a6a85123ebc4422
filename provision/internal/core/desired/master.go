package desired

import (
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/plan"
)

// controlPlane adds the resources of a master: the trust bundle (the cluster's CAs and shared keys), etcd, the
// API server, the controller manager and the scheduler. The seal is a checksum file that is written after the
// bundle's files and marks the bundle as complete.
func (b *builder) controlPlane(h inventory.Host, system []plan.ID) error {
	seal := resource.Shared{Host: h.Name, File: trust.Seal(), Bundle: b.Bundle}
	for _, f := range trust.Files() {
		seal.Needs = append(seal.Needs, b.add(resource.Shared{Host: h.Name, File: f, Bundle: b.Bundle}).ID)
	}
	b.add(seal)
	if err := b.etcd(h, system); err != nil {
		return err
	}
	if err := b.apiServer(h); err != nil {
		return err
	}
	if err := b.controllerManager(h); err != nil {
		return err
	}
	return b.scheduler(h)
}

// etcd adds a master's etcd member. system lists the host's packages and kernel settings, which must come first.
// Units with the same Serial are restarted one host at a time.
func (b *builder) etcd(h inventory.Host, system []plan.ID) error {
	etcd := manifests.Etcd{Service: b.serviceOf(h, "etcd", b.Cluster.Etcd.ExtraArgs), Name: h.Name, Address: h.Address}
	files, err := b.rendered.all(etcd, etcd.Files)
	if err != nil {
		return err
	}
	certs := b.certificates(h, pki.MasterCertificates(b.trustCluster(), pki.Host{Name: h.Name, Address: h.Address}), nil,
		"etcd/server", "etcd/peer", "etcd/healthcheck-client")
	begin := b.etcdJoin(h) // the step that writes etcd's initial-cluster settings
	var first []plan.ID
	if b.joiner(h.Name) == nil { // on a joining master, the order is reversed: begin waits for the files
		first = []plan.ID{begin.ID}
	}
	inputs := slices.Concat(b.files(h, files, first...), b.releases(h, artifact.MasterReleases(b.Cluster), "etcd"), certs,
		[]plan.Item{b.sharedItem(h, pki.CANamed(pki.EtcdCA).Cert)})
	data := b.add(resource.Dir{Host: h.Name, Path: manifests.EtcdDataDir, Mode: 0o700})
	// All keys must be on the host before etcd starts: an interrupted run would otherwise leave a
	// cluster that cannot be completed.
	begin.Needs = append(begin.Needs, resource.FileID(h.Name, trust.Seal().Path))
	if b.Recovery.Number > 0 { // with etcd's data and without the record, it would count as a lost master that is back
		begin.Needs = append(begin.Needs, resource.FileID(h.Name, identity.RecoveryPath))
	}
	if j := b.joiner(h.Name); j != nil { // the master joins an existing etcd cluster, first as a learner
		ready := slices.Concat(system, begin.Needs, []plan.ID{data.ID}, ids(inputs))
		begin.Needs = append(begin.Needs, learnerID(h.Name))
		b.joinEtcd(h, j, ready)
	}
	join := b.add(begin)
	unit := b.add(resource.Unit{Host: h.Name, Name: manifests.EtcdUnit, Inputs: inputs, Serial: "etcd", CheckDisruption: canStopEtcd(h.Name),
		Needs: append(slices.Clone(system), data.ID, join.ID),
		Ports: []uint16{manifests.EtcdClientPort, manifests.EtcdPeerPort, manifests.EtcdMetricsPort}})
	b.add(b.finishEtcdJoin(h, unit.ID))
	return nil
}

// apiServer adds a master's API server, which uses only the etcd member on the same host.
func (b *builder) apiServer(h inventory.Host) error {
	server := manifests.APIServer{
		Service: b.serviceOf(h, "kube-apiserver", b.Cluster.APIServer.ExtraArgs), Address: h.Address, ServiceCIDR: b.Cluster.ServiceCIDR,
		EtcdServers: []string{"https://" + netip.AddrPortFrom(h.Address, manifests.EtcdClientPort).String()},
		Issuers:     issuers(b.Cluster),
	}
	files, err := b.rendered.all(server, server.Files)
	if err != nil {
		return err
	}
	certs := b.certificates(h, pki.MasterCertificates(b.trustCluster(), pki.Host{Name: h.Name, Address: h.Address}), nil,
		"apiserver", "apiserver-kubelet-client", "apiserver-etcd-client", "front-proxy-client")
	inputs := slices.Concat(b.files(h, files), b.releases(h, artifact.MasterReleases(b.Cluster), "kube-apiserver"), certs, []plan.Item{
		b.sharedItem(h, pki.CANamed(pki.ClusterCA).Cert), b.sharedItem(h, pki.CANamed(pki.EtcdCA).Cert), b.sharedItem(h, pki.CANamed(pki.FrontProxyCA).Cert),
		b.sharedItem(h, pki.ServiceAccountKey()), b.sharedItem(h, pki.ServiceAccountPub()), b.sharedItem(h, pki.EncryptionFile()),
	})
	// The membership file records immutable settings, such as the pod and service CIDRs. Write it before the API
	// server starts, so that they are protected from changes even if this run is interrupted.
	b.add(resource.Unit{Host: h.Name, Name: manifests.APIServerUnit, Inputs: inputs, Serial: "kube-apiserver",
		Needs: []plan.ID{b.quorumOfEtcd(h), membershipID(b.Cluster, h)}, Ready: apiReady(h.Name), CheckDisruption: b.canStopAPIServer(h.Name),
		Deadline: apiServerLimit, Ports: []uint16{manifests.APIServerPort}})
	return nil
}

// apiServerLimit is how long an API server may take to be ready, as with kubeadm. On a busy host it takes
// minutes. If a run gave up earlier, the next run would restart an API server that is still starting.
const apiServerLimit = 4 * time.Minute

func (b *builder) controllerManager(h inventory.Host) error {
	manager := manifests.ControllerManager{
		Service: b.serviceOf(h, "kube-controller-manager", b.Cluster.ControllerManager.ExtraArgs), ClusterName: b.Cluster.Name, PodCIDR: b.Cluster.PodCIDR,
		SigningDuration: b.shortLifetime(), SignerInKeyFile: b.rotatedCAs(),
	}
	files, err := b.rendered.all(manager, manager.Files)
	if err != nil {
		return err
	}
	config, err := b.kubeconfig(h, manifests.ControllerManagerKubeconfig, "system:kube-controller-manager", "controller-manager")
	if err != nil {
		return err
	}
	inputs := slices.Concat(b.files(h, files), b.releases(h, artifact.MasterReleases(b.Cluster), "kube-controller-manager"),
		b.certificates(h, pki.MasterCertificates(b.trustCluster(), pki.Host{Name: h.Name, Address: h.Address}), nil, "controller-manager"),
		[]plan.Item{config, b.sharedItem(h, pki.CANamed(pki.ClusterCA).Cert), b.sharedItem(h, pki.ServiceAccountKey())},
		b.rotatedInputs(h, pki.CAs()[0].Key, pki.CANamed(pki.FrontProxyCA).Cert))
	needs := []plan.ID{resource.UnitID(h.Name, manifests.APIServerUnit)}
	if manager.SignerInKeyFile {
		needs = append(needs, resource.FileID(h.Name, pki.CAs()[0].Key.Path))
	}
	b.add(resource.Unit{Host: h.Name, Name: manifests.ControllerManagerUnit, Inputs: inputs, Serial: "kube-controller-manager",
		Needs: needs, Ports: []uint16{manifests.ControllerManagerPort}})
	return nil
}

func (b *builder) scheduler(h inventory.Host) error {
	scheduler := manifests.Scheduler{Service: b.serviceOf(h, "kube-scheduler", b.Cluster.Scheduler.ExtraArgs)}
	files, err := b.rendered.all(scheduler, scheduler.Files)
	if err != nil {
		return err
	}
	config, err := b.kubeconfig(h, manifests.SchedulerKubeconfig, "system:kube-scheduler", "scheduler")
	if err != nil {
		return err
	}
	inputs := slices.Concat(b.files(h, files), b.releases(h, artifact.MasterReleases(b.Cluster), "kube-scheduler"),
		b.certificates(h, pki.MasterCertificates(b.trustCluster(), pki.Host{Name: h.Name, Address: h.Address}), nil, "scheduler"),
		[]plan.Item{config, b.sharedItem(h, pki.CANamed(pki.ClusterCA).Cert)})
	b.add(resource.Unit{Host: h.Name, Name: manifests.SchedulerUnit, Inputs: inputs, Serial: "kube-scheduler",
		Needs: []plan.ID{resource.UnitID(h.Name, manifests.APIServerUnit)}, Ports: []uint16{manifests.SchedulerPort}})
	return nil
}

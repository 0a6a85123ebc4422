package desired

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/checks/allocatable"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// runtime adds containerd and the images that it gets before pods need them. It returns what the kubelet needs of these.
func (b *builder) runtime(h inventory.Host, system []plan.ID) ([]plan.ID, error) {
	unit := resource.UnitID(h.Name, manifests.ContainerdUnit)
	needs := []plan.ID{unit}
	bundled := b.Cluster.Artifacts.Bundle != ""
	if bundled && b.images != nil {
		images := resource.Images{Host: h.Name, Names: b.images, Sent: true}
		if b.Runtime(h.Name).Runs { // before a restart, after which it may need another pause image
			system = append(slices.Clone(system), resource.ImagesID(h.Name))
		} else {
			images.Needs = []plan.ID{unit}
		}
		b.imported = append(b.imported, b.add(images).ID)
		needs = append(needs, resource.ImagesID(h.Name))
	}
	err := b.containerd(h, system)
	if !bundled {
		b.add(b.pull(h, unit))
	}
	b.formerImages(h)
	logins, loginsErr := b.kubeletLogins(h)
	return append(needs, logins...), cmp.Or(err, loginsErr)
}

// containerd adds the files, binaries and systemd unit of a host's container runtime. A
// change to one of a unit's Inputs restarts the unit; its Needs only have to be done first.
func (b *builder) containerd(h inventory.Host, system []plan.ID) error {
	proxy := artifact.ProxyOf(b.Cluster)
	c := manifests.Containerd{
		Service: b.service(h, nil), SandboxImage: artifact.PauseImage(b.Cluster), CgroupDriver: b.cgroupDriver(h),
		Proxy: proxy.URL, NoProxy: proxy.Except, Direct: proxy.Direct,
	}
	files, err := b.containerdFiles(c)
	if err != nil {
		return err
	}
	inputs := b.files(h, files)
	registries, err := b.registries(h) // containerd reads their files for each pull, so no restart is needed
	if err != nil {
		return err
	}
	needs := slices.Concat(system, registries)
	inputs = append(inputs, b.releases(h, b.nodeReleases, "containerd")...)
	// runc and the CNI plugins are started for each container, so that a new version needs no
	// restart.
	needs = append(needs, ids(b.releases(h, b.nodeReleases, "runc", "cni-plugins"))...)
	b.add(resource.Unit{Host: h.Name, Name: manifests.ContainerdUnit, Inputs: inputs, Needs: needs, Serial: "containerd", RampUp: true, SmokeTest: criLoads()})
	return nil
}

// containerdFiles renders containerd's files. If the lock file pins the pause image, they have the name under which
// containerd stores it, NAME@DIGEST: the kubelet would garbage-collect the image otherwise. A host that has it by its tag
// is as wanted too, so that locking the images later restarts nothing.
func (b *builder) containerdFiles(c manifests.Containerd) ([]rendering, error) {
	tagged, err := b.rendered.all(c, c.Files)
	locked := b.Lock.Image(b.Cluster, c.SandboxImage)
	if err != nil || locked == c.SandboxImage {
		return tagged, err
	}
	c.SandboxImage, c.SandboxTag = artifact.Pulled(locked), c.SandboxImage
	files, err := b.rendered.all(c, c.Files)
	files = slices.Clone(files)
	for i, f := range files {
		if f.Path == manifests.ContainerdConfigPath {
			files[i].digest, files[i].ownDigest = tagged[i].digest, f.digest
		}
	}
	return files, err
}

func (b *builder) cgroupDriver(h inventory.Host) manifests.CgroupDriver {
	if b.Cluster.ContainerdOf(h).SystemdCgroup {
		return manifests.CgroupDriver("systemd")
	}
	return manifests.CgroupDriver("cgroupfs")
}

// node adds the kubelet and kube-proxy.
func (b *builder) node(h inventory.Host, needs []plan.ID) error {
	// drover creates the Node object. Start the kubelet afterwards, since it cannot work without one.
	if err := b.kubelet(h, append(slices.Clone(needs), nodeID(h))); err != nil {
		return err
	}
	return b.kubeProxy(h, needs)
}

// minUptime is how long a kubelet or kube-proxy must run to count as started. They read some settings
// and old state only after they have reported that they run.
const minUptime = 5 * time.Second

// kubelet adds the kubelet's files, binary, credentials and unit. Restarts roll out host by host (Serial), and on
// several hosts at once after the first success (RampUp).
func (b *builder) kubelet(h inventory.Host, needs []plan.ID) error {
	kubelet := manifests.Kubelet{
		Service: b.serviceOf(h, "kubelet", h.Kubelet.ExtraArgs), ClusterDNS: b.Cluster.DNSAddress(),
		CgroupDriver: b.cgroupDriver(h), MaxPods: h.Kubelet.MaxPods, Config: b.configOf(h, "kubelet", h.Kubelet.Config),
		ResolvConf: b.HostServices(h.Name).ResolvConf,
	}
	reserved, err := b.reserved(h)
	if err != nil {
		return err
	}
	kubelet.KubeReserved = reserved
	settings, err := b.rendered.one(kubelet, kubelet.Settings)
	if err != nil {
		return err
	}
	// Set these only now, so that hosts with equal settings share one cached rendering of the file above.
	kubelet.NodeName, kubelet.NodeIP = h.Name, h.Address
	unit, err := kubelet.Unit()
	if err != nil {
		return err
	}
	files := []rendering{{File: unit}, settings}
	logind, err := b.logind(h, kubelet.ShutdownDelay())
	if err != nil {
		return err
	}
	network, err := b.networkServices(h)
	if err != nil {
		return err
	}
	needs = slices.Concat(needs, logind, network)
	ca := b.sharedItem(h, pki.CANamed(pki.ClusterCA).Cert)
	if b.Cluster.API.Endpoint != "" && h.Role == inventory.RoleNode {
		b.clusterCA(h) // without an API endpoint, balancer has already added the CA certificate
	}
	inputs := slices.Concat(b.files(h, files), b.releases(h, b.nodeReleases, "kubelet"), []plan.Item{ca})
	// This master replaces another machine, whose etcd member is j.Etcd.
	if j := b.joiner(h.Name); j != nil && j.Etcd != nil {
		// The credentials of a kubelet mark the host as joined. On a new machine they are written
		// only after the member of the previous machine was removed.
		needs = append(slices.Clone(needs), etcdmembers.RemovalID(j.Name, j.Etcd.ID))
	}
	join, joining := b.join(h, append(slices.Clone(needs), ids(inputs)...))
	b.add(join)
	for _, step := range b.reissue(h) {
		inputs = append(inputs, b.add(step))
	}
	// Record the cluster in the host's membership file. On a master, finishEtcdJoin does that.
	if h.Role == inventory.RoleNode {
		s := b.membership(h)
		s.Needs = []plan.ID{kubeletID(h)}
		b.add(s)
	}
	// The kubelet's start deadline, joinLimit, includes the time that it takes to join the cluster.
	b.add(resource.Unit{Host: h.Name, Name: manifests.KubeletUnit, Inputs: inputs, Needs: append(needs, join.ID), Deadline: joinLimit,
		Serial: "kubelet", RampUp: true, MinUptime: minUptime, CheckDisruption: canRestartKubelet(h), Prepare: resetPolicies(h) + b.firstMTU(h),
		Ready: nodeReady(h.Name, joining, b.Upgrade && !b.interrupted(h.Name)), Pullers: []string{h.Name},
		Ports: []uint16{manifests.KubeletPort(h.Kubelet.Config), manifests.KubeletHealthPort}})
	return nil
}

//go:embed mtu.sh
var mtuScript host.Code

// firstMTU returns the script that gives the first pods of a host an MTU with room for VXLAN, or nothing without VXLAN.
func (b *builder) firstMTU(h inventory.Host) (none host.Code) {
	if !b.Cluster.Calico.VXLAN() {
		return none
	}
	return host.Header("mtu", [2]string{"address", h.Address.String()}) + mtuScript
}

// reserved returns a kubelet's kubeReserved setting, or nil if the inventory asks for no reservation. The
// reservation does not affect the eviction thresholds.
func (b *builder) reserved(h inventory.Host) (map[string]string, error) {
	if b.Machine == nil || !b.Cluster.Capacity.Reserves() {
		return nil, nil
	}
	cores, memory := b.Machine(h.Name)
	if cores == 0 || memory == 0 {
		return nil, fmt.Errorf("%s: its CPU cores or memory are unknown, so the resources that its kubelet reserves cannot be computed: capacity { reservation = %q }", h.Name, b.Cluster.Capacity.Reservation)
	}
	k, _ := allocatable.OnHost(b.Cluster, h, cores, memory)
	return k.KubeReserved, nil
}

// kubeProxy adds kube-proxy. It logs in with the kubelet's client certificate, which the kubelet renews. The join step
// writes the first one, so kube-proxy does not wait for the kubelet.
func (b *builder) kubeProxy(h inventory.Host, needs []plan.ID) error {
	proxy := manifests.KubeProxy{
		Service: b.serviceOf(h, "kube-proxy", b.Cluster.KubeProxy.ExtraArgs), PodCIDR: b.Cluster.PodCIDR,
		Config: b.configOf(h, "kube-proxy", b.Cluster.KubeProxyOf(h).Config),
	}
	settings, err := b.rendered.one(proxy, proxy.Settings)
	if err != nil {
		return err
	}
	proxy.NodeName = h.Name
	unit, err := proxy.Unit()
	if err != nil {
		return err
	}
	files := []rendering{{File: unit}, settings}
	config, err := b.renderKubeconfig(manifests.KubeProxyKubeconfig, "kube-proxy", kubeletClientCert, kubeletClientCert)
	if err != nil {
		return err
	}
	inputs := slices.Concat(b.files(h, files), b.releases(h, b.nodeReleases, "kube-proxy"), []plan.Item{b.file(h, config)},
		b.rotatedInputs(h, pki.CANamed(pki.ClusterCA).Cert))
	for _, step := range b.reissue(h) {
		inputs = append(inputs, step.Item())
	}
	b.add(resource.Unit{Host: h.Name, Name: manifests.KubeProxyUnit, Inputs: inputs, Serial: "kube-proxy", RampUp: true, MinUptime: minUptime,
		Needs: append(slices.Clone(needs), resource.GateID(gateAPI), proxyBindingID(), joinID(h)),
		Ports: []uint16{manifests.ProxyMetricsPort, manifests.ProxyHealthPort}})
	return nil
}

// proxyBindingID returns the ID of the ClusterRoleBinding that gives kubelets' certificates the rights of kube-proxy.
func proxyBindingID() plan.ID {
	binding := &unstructured.Unstructured{}
	binding.SetGroupVersionKind(rbacv1.SchemeGroupVersion.WithKind("ClusterRoleBinding"))
	binding.SetName(manifests.ProxyBinding)
	return resource.ObjectID(binding)
}

func kubeletID(h inventory.Host) plan.ID { return resource.UnitID(h.Name, manifests.KubeletUnit) }

// nodeLimit is how long to retry the creation of a Node. On a slow disk, no API server may be ready
// for some seconds.
const nodeLimit = 30 * time.Second

func nodeID(h inventory.Host) plan.ID { return plan.NewID(plan.ClusterHost, "node", h.Name) }

// nodeObject adds the Node of a host. Kubelets do not register themselves, so that a removed
// machine cannot rejoin by itself.
func (b *builder) nodeObject(h inventory.Host) resource.Step {
	// A new worker is Unverified until a test pod has run on it.
	want := kube.Node{Name: h.Name, Arch: "amd64", Labels: maps.Clone(h.Labels), Unverified: h.Role == inventory.RoleNode}
	if slices.Contains(b.Reinstalled, h.Name) {
		want.Held, want.Anew = true, true
	}
	if want.Labels == nil {
		want.Labels = map[string]string{}
	}
	if h.FailureDomain != "" {
		want.Labels["topology.kubernetes.io/zone"] = h.FailureDomain
	}
	if h.Role == inventory.RoleMaster {
		want.Labels["node-role.kubernetes.io/control-plane"] = ""
		// No service addresses are announced from masters.
		want.Labels["node.kubernetes.io/exclude-from-external-load-balancers"] = "true"
	}
	for _, f5 := range b.Cluster.BigIPs {
		if !f5.Near(h.Address) {
			want.Labels[calico.FarLabel(f5.Name)] = "true"
		}
	}
	for _, t := range h.Taints {
		want.Taints = append(want.Taints, corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)})
	}
	needs := []plan.ID{resource.GateID(gateAPI)}
	if slices.Contains(routeReflectors(b.Cluster), h.Name) {
		want.Annotations = map[string]string{calico.RouteReflectorAnnotation: calico.RouteReflectorCluster}
		needs = append(needs, reflectorsPeerID())
	}
	step := resource.Step{
		ID: nodeID(h), Needs: needs,
		Want: plan.State{"fields": "as wanted"}, Content: resource.ContentOf(want),
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			o, err := seen.Cluster.ObserveNode(ctx, want)
			if err != nil {
				return nil, err
			}
			return resource.ObjectState(o)
		},
		Perform: func(ctx context.Context, w resource.Env, c plan.Change) error {
			want := want
			// Until it is verified, a new node takes no pods and announces no Service addresses. That is not needed in a
			// new cluster, which has no clients yet.
			want.Held = !b.NewCluster
			err := wait.For(ctx, wait.Condition{
				What: "the API to accept Node " + h.Name, Limit: nodeLimit, Obstacle: w.NoWrites,
				Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
					// A kubelet cannot create its Lease until its host is recorded. The step that records all hosts
					// may still wait for the removal of another machine.
					if c.Before == nil && !b.NewCluster {
						if err := api.SetHostAddresses(ctx, map[string]string{h.Name: h.Address.String()}); err != nil {
							return err
						}
					}
					return api.ApplyNode(ctx, want)
				}),
			}, w.Waiting)
			// Only a Node that was just created in an existing cluster can have a kubelet that is waiting for it.
			if err != nil || c.Before != nil || b.NewCluster || w.Hosts[h.Name] == nil {
				return err
			}
			return restartIfActive(ctx, w, h)
		},
	}
	// If this machine replaces another one (a master here, a worker below), the old Node must be deleted first.
	if j := b.joiner(h.Name); j != nil && j.Node.UID != "" {
		return ignoreFormerNode(step, *j)
	}
	if f, replaced := b.Former[h.Name]; replaced {
		return ignoreFormerNode(step, f)
	}
	return step
}

// restartIfActive restarts a kubelet that was running without a Node, for example on a host that was
// removed while it was down. It would otherwise look for its Node only every two minutes.
func restartIfActive(ctx context.Context, w resource.Env, h inventory.Host) error {
	out, err := w.Host(h.Name)
	if err != nil {
		return err
	}
	runs, err := out.Probe(ctx, host.Cmd{Argv: []string{"systemctl", "is-active", manifests.KubeletUnit}})
	if err != nil || runs.Exit != 0 {
		return err
	}
	return restartKubelet(ctx, w, h)
}

package desired

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/plan"
)

// builder collects the resources of a cluster: the files, certificates, binaries, systemd units and API objects
// that the inventory asks for. Each has a plan.Item with its ID, wanted state and dependencies.
type builder struct {
	Inputs
	out   []resource.Resource
	items []plan.Item // items[i] is the plan item of out[i]
	// the files that have been rendered
	rendered renderings
	// the latest wanted state by kind and name; hosts that want the same share one map
	wants  map[string]plan.State
	kernel resource.Sysctls // the same on all hosts
	// the programs that every host runs
	nodeReleases []artifact.Release
	// what must be done before programs (releases) are downloaded to the host that is being built
	forReleases []plan.ID
	// the items and program versions of the host that is being built, for its Facter fact
	own      []plan.Item
	versions map[string]string
	// the objects of Calico's release, and those that configure it
	release, network []*unstructured.Unstructured
	// the cluster's images, and the resources that bring them to hosts before pods need them
	images   []string
	imported []plan.ID
	mirror   *inventory.Access // of the releases
}

func newBuilder(in Inputs) *builder {
	if in.Run == nil {
		in.Run = func() string { return "" }
	}
	if in.HostServices == nil {
		in.HostServices = func(string) hostservices.Found { return hostservices.Found{} }
	}
	if in.Runtime == nil {
		in.Runtime = func(string) Runtime { return Runtime{} }
	}
	return &builder{Inputs: in, rendered: renderings{}, versions: map[string]string{}, wants: map[string]plan.State{}}
}

// Build returns all resources of the cluster.
func Build(in Inputs) ([]resource.Resource, error) {
	set, err := buildSet(in)
	return set.Resources, err
}

// All returns the resources of all hosts that are part of the run, and of the cluster.
func (in Inputs) All() (resource.Set, error) {
	set, err := buildSet(in)
	if err != nil {
		return resource.Set{}, fmt.Errorf("what the inventory asks for: %w", err)
	}
	return set, nil
}

// itemsPerHost is about how many resources a worker adds, including API objects. It only sizes a slice.
const itemsPerHost = 34

// buildSet is like Build, but also returns the plan items.
func buildSet(in Inputs) (resource.Set, error) {
	b := newBuilder(in)
	if err := b.calico(); err != nil {
		return resource.Set{}, err
	}
	hosts := b.hosts(in.Cluster.Hosts())
	b.items = slices.Grow(b.items, itemsPerHost*len(hosts))
	for _, h := range hosts {
		if err := b.host(h); err != nil {
			return resource.Set{}, fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	for _, h := range in.Cluster.Hosts() { // also for hosts that cannot be reached, because a Node is an API object
		if in.Only == nil || in.Only(h.Name) {
			b.add(b.nodeObject(h))
		}
	}
	b.add(b.addresses())
	b.gates()
	if err := b.objects(); err != nil {
		return resource.Set{}, err
	}
	b.bigIPs()
	b.versionsFiles()
	b.recovery(hosts)
	return resource.Set{Resources: b.out, Items: b.items}, nil
}

// interrupted reports whether an earlier upgrade of the host was left unfinished.
func (b *builder) interrupted(host string) bool { return b.Interrupted != nil && b.Interrupted(host) }

// hosts returns those hosts that can be reached.
func (b *builder) hosts(all []inventory.Host) []inventory.Host {
	return slices.DeleteFunc(slices.Clone(all), func(h inventory.Host) bool { return b.Unreachable(h.Name) })
}

// add adds a resource and returns its plan item.
func (b *builder) add(r resource.Resource) plan.Item {
	if u, ok := r.(resource.Unit); ok {
		u.Upgraded = b.Upgrade || b.interrupted(u.Host) // if it fails to start, roll back to the old version
		r = u.WithDigest()
	}
	item := r.Item()
	if last := b.wants[item.ID.What()]; last.Equal(item.Want) {
		item.Want = last
	} else {
		b.wants[item.ID.What()] = item.Want
	}
	switch r := r.(type) {
	case resource.Artifact:
		b.versions[r.Component] = r.Version
		b.own = append(b.own, item)
	case resource.File, resource.Dir, resource.Shared, resource.Certificate, resource.Packages, resource.Sysctls, resource.Unit:
		b.own = append(b.own, item)
	}
	b.out, b.items = append(b.out, r), append(b.items, item)
	return item
}

// host adds all resources of a host. On a master, the control plane comes before the kubelet.
func (b *builder) host(h inventory.Host) error {
	b.own, b.versions = b.own[:0], map[string]string{}
	if err := b.all(h); err != nil {
		return err
	}
	b.add(b.fact(h).WithDigest())
	b.add(puppetAgent(h.Name, b.Run))
	if h.Role == inventory.RoleMaster {
		return b.controller(h)
	}
	return nil
}

// versionsFiles adds the file on each master that records the versions of the components that run from images. The
// file is written after all of them run. If a version is later removed from the inventory, the recorded one
// applies.
func (b *builder) versionsFiles() {
	needs := []plan.ID{resource.GateID(gateWorkloads)}
	for _, h := range b.hosts(b.Cluster.Hosts()) {
		needs = append(needs, resource.UnitID(h.Name, manifests.ContainerdUnit))
	}
	for _, m := range b.hosts(b.Cluster.KubeMasters) {
		b.add(resource.File{Host: m.Name, Path: versions.Path, Content: []byte(versions.Text(b.Cluster)), Mode: 0o644, Needs: needs})
	}
}

// fact returns the Facter fact through which Puppet learns what drover manages on the host.
func (b *builder) fact(h inventory.Host) resource.Fact {
	return resource.Fact{Host: h.Name, Cluster: b.Cluster.Name, Role: string(h.Role), Versions: b.versions, Own: b.own, Now: b.Now}
}

// base adds the packages, the kernel settings and the load balancer of a host.
func (b *builder) base(h inventory.Host) (system, balancer []plan.ID, err error) {
	if b.nodeReleases == nil {
		b.nodeReleases = artifact.NodeReleases(b.Cluster)
	}
	packages := b.packages(h)
	b.forReleases = packages // curl and tar are among them
	if system, err = b.system(h, packages); err == nil {
		balancer, err = b.balancer(h, packages)
	}
	return system, balancer, err
}

// all adds the packages, kernel settings and services of a host.
func (b *builder) all(h inventory.Host) error {
	system, balancer, err := b.base(h)
	if err != nil {
		return err
	}
	runtime, err := b.runtime(h, system)
	if err != nil {
		return err
	}
	if h.Role == inventory.RoleMaster {
		if err := b.controlPlane(h, system); err != nil {
			return err
		}
	}
	return b.node(h, slices.Concat(system, balancer, runtime))
}

// files adds rendered files. The returned items can be inputs of a unit, which restarts when an input changes.
func (b *builder) files(h inventory.Host, files []rendering, needs ...plan.ID) []plan.Item {
	var items []plan.Item
	for _, f := range files {
		items = append(items, b.file(h, f, needs...))
	}
	return items
}

func (b *builder) file(h inventory.Host, f rendering, needs ...plan.ID) plan.Item {
	if f.IsUnit() {
		if _, waived := b.Cluster.Preflight.Waiver("address-absent", h.Name); !waived { // it would wait for good
			f.File = f.At(h.Address)
		}
		f.digest = host.Digest(f.Content)
	}
	return b.add(resource.File{Host: h.Name, Path: f.Path, Content: f.Content, Digest: f.digest, ContentDigest: f.ownDigest, Mode: f.Mode, Needs: needs})
}

// packages adds the missing OS packages, if drover may install them. Otherwise the preflight checks
// have reported them.
func (b *builder) packages(h inventory.Host) []plan.ID {
	if !b.Cluster.Packages.Install {
		return nil
	}
	return []plan.ID{b.add(resource.Packages{
		Host: h.Name, Packages: ospackage.Of(b.Cluster), At: b.Cluster.Packages.Where.At("install").Ptr(),
	}).ID}
}

// system adds the kernel settings and modules of a host.
func (b *builder) system(h inventory.Host, needs []plan.ID) ([]plan.ID, error) {
	files, err := b.rendered.all("host", manifests.HostFiles)
	if err != nil {
		return nil, err
	}
	ids := slices.Clone(needs)
	for _, i := range b.files(h, files) {
		ids = append(ids, i.ID)
	}
	for _, f := range files {
		if f.Path != manifests.SysctlPath {
			continue
		}
		if b.kernel.Values == nil {
			b.kernel.Values, b.kernel.Optional = manifests.ParseSysctls(string(f.Content))
		}
		own := b.kernel
		own.Host, own.Needs = h.Name, ids
		ids = append(ids, b.add(own).ID)
	}
	return ids, nil
}

// balancer adds the local load balancer for the API servers, unless the inventory has an endpoint.
func (b *builder) balancer(h inventory.Host, needs []plan.ID) ([]plan.ID, error) {
	if b.Cluster.API.Endpoint != "" {
		return nil, nil
	}
	balancer := manifests.LoadBalancer{Masters: b.Kept.Backends(b.Cluster), RestrictOOMScore: b.service(h, nil).RestrictOOMScore}
	files, err := b.rendered.all(balancer, balancer.Files)
	if err != nil {
		return nil, err
	}
	inputs := b.files(h, files)
	if h.Role == inventory.RoleNode {
		// On masters, controlPlane adds the CA certificate.
		inputs = append(inputs, b.clusterCA(h))
	} else {
		inputs = append(inputs, b.sharedItem(h, pki.CAs()[0].Cert))
	}
	unit := b.add(resource.Unit{Host: h.Name, Name: manifests.HAProxyUnit, Inputs: inputs, Needs: needs, Verb: "reload-or-restart",
		Ports: []uint16{manifests.LoadBalancerPort}})
	return []plan.ID{unit.ID}, nil
}

// clusterCA adds the CA certificate of the cluster, which every host needs.
func (b *builder) clusterCA(h inventory.Host) plan.Item {
	return b.add(resource.Shared{Host: h.Name, File: pki.CAs()[0].Cert, Bundle: b.Bundle})
}

// sharedItem returns the plan item of a cluster-wide key or CA file that is added elsewhere, so that a unit can
// have it as an input.
func (b *builder) sharedItem(h inventory.Host, f pki.File) plan.Item {
	return resource.Shared{Host: h.Name, File: f, Bundle: b.Bundle}.Item()
}

// certificates adds those of certs that have one of the names, and returns their items.
func (b *builder) certificates(h inventory.Host, certs []pki.Certificate, needs []plan.ID, names ...string) []plan.Item {
	var items []plan.Item
	for _, c := range certs {
		if slices.Contains(names, c.Name) {
			items = append(items, b.add(resource.Certificate{Host: h.Name, Cert: c, Bundle: b.Bundle, Needs: needs, Now: b.Now}))
		}
	}
	return items
}

// kubeconfig adds a kubeconfig that refers to the client certificate by path. It contains no
// secret, and the certificate can be renewed without changing it.
func (b *builder) kubeconfig(h inventory.Host, path, user, cert string) (plan.Item, error) {
	file, err := b.renderKubeconfig(path, user, pki.Dir+"/"+cert+".crt", pki.Dir+"/"+cert+".key")
	if err != nil {
		return plan.Item{}, err
	}
	return b.file(h, file), nil
}

func (b *builder) renderKubeconfig(path, user, certPath, keyPath string) (rendering, error) {
	config := pki.Kubeconfig{
		Cluster: b.Cluster.Name, Server: "https://" + b.endpoint(), User: user,
		CAFile: pki.CAs()[0].Cert.Path, CertFile: certPath, KeyFile: keyPath,
	}
	return b.rendered.one(config, func() (manifests.File, error) {
		content, err := config.File()
		return manifests.File{Path: path, Mode: 0o600, Content: content}, err
	})
}

// endpoint returns the address at which hosts reach the API.
func (b *builder) endpoint() string {
	if b.Cluster.API.Endpoint != "" {
		return b.Cluster.API.Endpoint
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), manifests.LoadBalancerPort).String()
}

// trustCluster returns the API addresses that certificates must name: the IP of the Service "kubernetes", and the
// host of the inventory's endpoint.
func (b *builder) trustCluster() pki.Cluster {
	host, _, _ := strings.Cut(b.Cluster.API.Endpoint, ":")
	return pki.Cluster{ServiceIP: b.Cluster.ServiceCIDR.Masked().Addr().Next(), Endpoint: host, Validity: b.shortLifetime()}
}

// shortLifetime returns how long certificates last, or 0 if that is a year. A year is the default of all programs, and
// so needs no flag.
func (b *builder) shortLifetime() time.Duration {
	if d := b.Cluster.CertificateLifetime.Duration(); d != pki.LeafValidity {
		return d
	}
	return 0
}

// service returns the extra flags of a program from the inventory.
func (b *builder) service(h inventory.Host, args inventory.Args) manifests.Service {
	s := manifests.Service{RestrictOOMScore: b.Cluster.ContainerdOf(h).RestrictOOMScoreAdj}
	for name, values := range args {
		if s.ExtraArgs == nil {
			s.ExtraArgs = map[string]string{}
		}
		s.ExtraArgs[name] = strings.Join(values, ",")
	}
	return s
}

func ids(items []plan.Item) []plan.ID {
	var out []plan.ID
	for _, i := range items {
		out = append(out, i.ID)
	}
	return out
}

package calico

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Options are the settings for Calico's own workloads. The zero value has drover's defaults.
type Options struct {
	// Image returns the image name to use for an image of the release. nil keeps the names of the
	// release.
	Image func(ref string) string
	// Endpoint is the address of the API, host:port. Empty means [LocalEndpoint].
	Endpoint string
	// MTU is the MTU of the pods' interfaces. 0 lets Calico determine it from the host.
	MTU int
	// Felix holds settings of Felix, Calico's agent on each node, by their names in Calico's reference, such as
	// "DebugSkipCTLBCleanup".
	Felix map[string]string
	// NodeResources are the resources of the calico-node container. If empty, those of the release
	// apply.
	NodeResources corev1.ResourceRequirements
}

// LocalEndpoint is the load balancer for the API servers that runs on every host if the inventory
// has no endpoint.
const LocalEndpoint = "127.0.0.1:16443"

const namespace = "kube-system"

// Patch returns the objects of Calico's release manifest (calico.yaml), in order, with drover's changes. The error
// lists everything that could not be changed.
func Patch(manifest []byte, o Options) ([]*unstructured.Unstructured, error) {
	objs, err := Split(manifest)
	if err != nil {
		return nil, err
	}
	api, err := parseEndpoint(cmp.Or(o.Endpoint, LocalEndpoint))
	if err != nil {
		return nil, err
	}
	p := patcher{objs: objs}
	p.config(o)
	p.node(o, api)
	p.images(o.Image)
	p.fourByteAS("bgpconfigurations", "bgppeers")
	if err := errors.Join(p.errs...); err != nil {
		return nil, err
	}
	for _, obj := range objs {
		own(obj) // label it as managed by drover
	}
	return objs, nil
}

// patcher changes objects in place and collects errors.
type patcher struct {
	objs []*unstructured.Unstructured
	errs []error
}

func (p *patcher) fail(format string, args ...any) {
	p.errs = append(p.errs, fmt.Errorf("Calico's manifest: "+format, args...))
}

// find returns the object of a kind and name, and records an error if it does not exist, so that
// the other patches are still checked.
func (p *patcher) find(kind, name string) (*unstructured.Unstructured, bool) {
	for _, obj := range p.objs {
		if obj.GetKind() == kind && obj.GetName() == name {
			return obj, true
		}
	}
	p.fail("it has no %s %s", kind, name)
	return nil, false
}

// config patches the settings that calico-node and the CNI plugin share.
func (p *patcher) config(o Options) {
	obj, ok := p.find("ConfigMap", "calico-config")
	if !ok {
		return
	}
	var config corev1.ConfigMap
	if !p.decode(obj, &config) {
		return
	}
	set := func(key, value string) {
		if _, ok := config.Data[key]; !ok {
			p.fail("ConfigMap calico-config has no key %s", key)
			return
		}
		config.Data[key] = value
	}
	set("calico_backend", "bird")        // routes by BGP; with vxlan, BIRD would not start
	set("typha_service_name", "none")    // the manifest does not include Typha
	set("veth_mtu", strconv.Itoa(o.MTU)) // 0 lets Calico determine it from the host
	if _, ok := config.Data["cni_network_config"]; !ok {
		p.fail("ConfigMap calico-config has no key cni_network_config")
	}
	p.encode(&config, obj)
}

// node patches the DaemonSet calico-node.
func (p *patcher) node(o Options, api endpoint) {
	obj, ok := p.find("DaemonSet", "calico-node")
	if !ok {
		return
	}
	var ds appsv1.DaemonSet
	if !p.decode(obj, &ds) {
		return
	}
	pod := &ds.Spec.Template.Spec
	main := p.container(pod.Containers, "calico-node")
	main.set(nodeEnv()...)
	main.set(felixEnv(o.Felix)...)
	main.set(api.env()...)
	main.mustHave("IP", "autodetect") // otherwise IP_AUTODETECTION_METHOD has no effect
	main.mustNotHave("CALICO_IPV4POOL_CIDR", "CALICO_IPV6POOL_CIDR")
	if len(o.NodeResources.Requests)+len(o.NodeResources.Limits) > 0 {
		main.resources(o.NodeResources)
	}
	main.setReadinessPeriod(5) // a rolling update waits for this probe on each node; the release has 10 s
	p.container(pod.InitContainers, "upgrade-ipam").set(api.env()...)
	p.container(pod.InitContainers, "install-cni").set(api.installEnv()...)
	p.encode(&ds, obj)
}

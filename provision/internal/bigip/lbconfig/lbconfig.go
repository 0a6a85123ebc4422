package lbconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/droverctl/drover/manifests"
)

// The Secret in kube-system that has the settings, and the key of its data.
const (
	SecretName = manifests.LoadBalancerSecret
	SecretKey  = "config.json"
)

// SyncSuffix follows the name of a Device in the field path of the Secret's Events that are about the sync of its group.
// Those with the name alone say whether it can be read.
const SyncSuffix = "/sync"

// The names that the loop reads on objects, or puts on them.
const (
	// Class is the loadBalancerClass of the Services that the loop serves.
	Class = "drover.io/bigip"
	// Finalizer keeps a Service until its objects are gone from the BIG-IPs.
	Finalizer = "drover.io/bigip"
	// ReadinessGate is the condition of a pod that turns true when the pod is up on the BIG-IPs.
	ReadinessGate = manifests.LoadBalancerGate
	// NamespaceLabel, with the value "true", gives the new pods of a namespace the ReadinessGate, and this label too.
	// The loop only sees the gates of pods that have it.
	NamespaceLabel = manifests.LoadBalancerLabel

	// AnnotationAddresses asks for addresses: at most one from the ranges of each Device, separated by commas.
	AnnotationAddresses = "drover.io/bigip-addresses"
	// AnnotationMonitor says how members are probed: "tcp", "icmp", "none", or a path such as "/healthz" for HTTP.
	AnnotationMonitor = "drover.io/bigip-monitor"
	// AnnotationIdleTimeout is how long a silent connection is kept, such as "1h".
	AnnotationIdleTimeout = "drover.io/bigip-idle-timeout"
	// AnnotationGraceful, with the value "true", says that the pods serve on after SIGTERM without a preStop hook.
	AnnotationGraceful = "drover.io/bigip-serves-after-sigterm"
)

// AddressAnnotations returns the annotations by which Services ask MetalLB and F5's controller for addresses.
func AddressAnnotations() []string {
	return []string{"metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", "cis.f5.com/ip"}
}

// RestsName is the ConfigMap in kube-system that says, by address, which Service has freed it and when.
const RestsName = manifests.LoadBalancerRests

// The conditions of a Service. Each is true or absent.
const (
	// ConditionTrouble says why clients do not get through. The reason ReasonRefused means that the Service asks for
	// what it cannot have.
	ConditionTrouble = "drover.io/bigip-trouble"
	ReasonRefused    = "Refused"
	// ConditionKept says what the Service has from earlier times, and which line of the inventory would allow it.
	ConditionKept = "drover.io/bigip-kept"
)

// Members says what the members of pools are.
type Members string

// The kinds of members.
const (
	Pods  Members = "pods"  // the addresses of pods, to which a BIG-IP has routes
	Nodes Members = "nodes" // the addresses of nodes, with the Service's node ports
)

// Config is the settings of the loop. With logins it has passwords: never print it.
type Config struct {
	ClusterID string   `json:"clusterID"` // marks the objects on the BIG-IPs as this cluster's
	Default   bool     `json:"default"`   // whether Services without a loadBalancerClass are served too
	Members   Members  `json:"members"`
	Devices   []Device `json:"devices"`
	// PodCIDR is the network of pods. Without it, as in the settings of an earlier drover, any address can be a member.
	PodCIDR netip.Prefix `json:"podCIDR,omitzero"`
	// Near has the networks of hosts and pods. Answers to those never pass a BIG-IP.
	Near []netip.Prefix `json:"near,omitempty"`
	// Namespaces has those that the inventory names, and Usual is for all others.
	Namespaces map[string]Namespace `json:"namespaces,omitempty"`
	Usual      Namespace            `json:"usual,omitzero"`
}

// Namespace is what a namespace may have on each Device. A limit of 0 is none.
type Namespace struct {
	Ranges         []Range        `json:"ranges,omitempty"`         // its own addresses, among those of the Devices
	MemberNetworks []netip.Prefix `json:"memberNetworks,omitempty"` // where members may be that are not its pods
	// MaxAddresses limits the addresses outside of Ranges. If it is nil, that of the Device applies.
	MaxAddresses   *int `json:"maxAddresses,omitempty"`
	MaxVirtuals    int  `json:"maxVirtuals,omitempty"`
	MaxEachService int  `json:"maxEachService,omitempty"` // virtual servers
}

// Namespace returns what a namespace may have.
func (c Config) Namespace(name string) Namespace {
	if n, named := c.Namespaces[name]; named {
		return n
	}
	return c.Usual
}

// OwnerOf returns the namespace that has an address in its ranges, or "".
func (c Config) OwnerOf(a netip.Addr) string {
	for name, n := range c.Namespaces {
		if slices.ContainsFunc(n.Ranges, func(r Range) bool { return r.Contains(a) }) {
			return name
		}
	}
	return ""
}

// Device is an independent BIG-IP, or the units of one sync group. Each Service gets one address of each Device.
type Device struct {
	Name      string  `json:"name"`  // for Events and metrics; unique
	Units     []Unit  `json:"units"` // one, or those of the sync group
	Partition string  `json:"partition"`
	Ranges    []Range `json:"ranges"` // no address is in the ranges of two Devices
	// MaxVirtuals limits the cluster's virtual servers, and MaxAddresses the addresses of one namespace. 0 is no limit.
	MaxVirtuals  int `json:"maxVirtuals,omitempty"`
	MaxAddresses int `json:"maxAddresses,omitempty"`
	// KeepSource has the clients whose answers pass the device. With nil each Service keeps what it has there.
	KeepSource []netip.Prefix `json:"keepSource,omitzero"`
}

// Unit is the management API of one BIG-IP.
type Unit struct {
	Name     string `json:"name"`         // as in the inventory
	URL      string `json:"url"`          // https://HOST[:PORT]
	CA       string `json:"ca,omitempty"` // PEM: the CA of its certificate, or that itself; empty: the system's CAs
	User     string `json:"user"`
	Password string `json:"password,omitempty"` // not in the Secret, unless an earlier drover has written it: see Login
}

// Range is the addresses from First to Last, both included.
type Range struct {
	First netip.Addr `json:"first"`
	Last  netip.Addr `json:"last"`
}

// Contains reports whether an address is in the range.
func (r Range) Contains(a netip.Addr) bool { return r.First.Compare(a) <= 0 && a.Compare(r.Last) <= 0 }

// String returns "FIRST-LAST".
func (r Range) String() string { return r.First.String() + "-" + r.Last.String() }

// Contains reports whether an address is in one of the device's ranges.
func (d Device) Contains(a netip.Addr) bool {
	for _, r := range d.Ranges {
		if r.Contains(a) {
			return true
		}
	}
	return false
}

// Owns reports whether a Service is the loop's. One without a class is if the loop is the default, unless another load
// balancer has given it an address. It stays so when that setting changes: its class cannot be set afterwards.
func (c Config) Owns(s *corev1.Service) bool {
	switch {
	case s.Spec.Type != corev1.ServiceTypeLoadBalancer:
		return false
	case s.Spec.LoadBalancerClass != nil:
		return *s.Spec.LoadBalancerClass == Class
	case slices.Contains(s.Finalizers, Finalizer):
		return true
	}
	ours := func(ingress corev1.LoadBalancerIngress) bool {
		a, err := netip.ParseAddr(ingress.IP)
		return err == nil && slices.ContainsFunc(c.Devices, func(d Device) bool { return d.Contains(a) })
	}
	ingress := s.Status.LoadBalancer.Ingress
	return c.Default && (len(ingress) == 0 || slices.ContainsFunc(ingress, ours))
}

// Marshal returns the value of SecretKey. Equal settings give equal bytes.
func (c Config) Marshal() ([]byte, error) { return json.Marshal(c) }

// Parse reads the value of SecretKey. It ignores fields that it does not know, which a newer drover may have
// written. Its errors quote no password.
func Parse(data []byte) (Config, error) {
	var c Config
	if json.Unmarshal(data, &c) != nil { // the decoder's error may quote the text
		return Config{}, errors.New("the settings are not the JSON that drover writes")
	}
	if c.ClusterID == "" || len(c.Devices) == 0 {
		return Config{}, errors.New("the settings name no cluster or no BIG-IP")
	}
	if c.Members != Pods && c.Members != Nodes {
		return Config{}, fmt.Errorf("members is %q, and must be %q or %q", c.Members, Pods, Nodes)
	}
	for _, d := range c.Devices {
		if d.Name == "" || d.Partition == "" || len(d.Units) == 0 || len(d.Ranges) == 0 {
			return Config{}, fmt.Errorf("BIG-IP %q lacks a name, a partition, a unit or addresses", d.Name)
		}
		for _, r := range d.Ranges {
			if !r.First.IsValid() || r.First.BitLen() != r.Last.BitLen() || r.Last.Less(r.First) {
				return Config{}, fmt.Errorf("BIG-IP %q: %s is not a range of addresses", d.Name, r)
			}
		}
	}
	return c, nil
}

package loadbalancer

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/listing"
)

// serves reports whether a Service, which may be nil, is to be on the devices.
func serves(c lbconfig.Config, s *corev1.Service) bool {
	return s != nil && s.DeletionTimestamp == nil && c.Owns(s)
}

func hasFinalizer(s *corev1.Service) bool {
	return s != nil && slices.Contains(s.Finalizers, lbconfig.Finalizer)
}

func keyOf(s *corev1.Service) ltm.Key { return ltm.Key{Namespace: s.Namespace, Name: s.Name} }

func isLocal(s *corev1.Service) bool {
	return s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
}

// translate returns what a device is to do for a Service, without the address. What cannot be done is left out, and
// has a notice: a mistake in one field must not keep the members from following the pods.
func translate(s *corev1.Service, from backends) (ltm.Service, []notice) {
	out := ltm.Service{Namespace: s.Namespace, Name: s.Name, Affinity: affinity(s)}
	var notices []notice
	out.SourceRanges, notices = sourceRanges(s)
	if text, set := s.Annotations[lbconfig.AnnotationIdleTimeout]; set {
		if d, err := time.ParseDuration(text); err == nil && d >= time.Second && d <= maxIdleTimeout {
			out.IdleTimeout = d.Truncate(time.Second)
		} else {
			notices = append(notices, warning("InvalidAnnotation", "%s is %.60q, and is ignored: give a duration from 1s to 720h, such as 1h", lbconfig.AnnotationIdleTimeout, text))
		}
	}
	monitor, valid := monitorOf(s)
	if !valid {
		notices = append(notices, warning("InvalidAnnotation", "%s is %.60q, and is ignored: give tcp, icmp, none, or a path such as /healthz",
			lbconfig.AnnotationMonitor, s.Annotations[lbconfig.AnnotationMonitor]))
	}
	lacking := map[string][]string{} // ports, by the reason why they serve no client
	for _, p := range s.Spec.Ports {
		port := ltm.Port{Protocol: ltm.Protocol(p.Protocol), Port: uint16(p.Port), Members: from.members(s, p), Unfit: from.unfit(p)}
		port.HTTP = strings.EqualFold(ptr.Deref(p.AppProtocol, ""), "http")
		reason := ""
		switch {
		case port.Protocol != ltm.TCP && port.Protocol != ltm.UDP:
			reason = "UnsupportedPort"
		case from.kind == lbconfig.Nodes && p.NodePort == 0:
			reason = "NoNodePort"
		case p.TargetPort.Type == intstr.String && from.lacks(p):
			reason = "NoTargetPort"
		case !slices.ContainsFunc(from.podMembers(p), active):
			reason = "NoReadyPods"
		case !slices.ContainsFunc(port.Members, active):
			reason = "NoNodes"
		}
		if lacking[reason] = append(lacking[reason], nameOf(port)); reason == "UnsupportedPort" {
			continue
		}
		switch {
		case from.kind == lbconfig.Nodes && s.Spec.HealthCheckNodePort != 0:
			port.Monitor = ltm.Monitor{Kind: ltm.MonitorHTTP, Port: uint16(s.Spec.HealthCheckNodePort), Path: "/healthz"} // kube-proxy answers
		case port.Protocol == ltm.TCP || monitor.Kind == ltm.MonitorNone || monitor.Kind == ltm.MonitorICMP:
			port.Monitor = monitor
		case from.kind == lbconfig.Pods: // see shareMonitors. A node answers pings.
			port.Monitor.Kind = ltm.MonitorNone
		}
		out.Ports = append(out.Ports, port)
	}
	for _, why := range []notice{
		warning("UnsupportedPort", "only TCP and UDP are balanced").as(refused),
		warning("NoNodePort", "the members are nodes, and there is no node port. Set allocateLoadBalancerNodePorts to true").as(refused),
		warning("NoTargetPort", "its pods have no container port with the name in targetPort").as(trouble),
		warning("NoReadyPods", "no pod is ready. Check the pods, the selector and the targetPort"),
		warning("NoNodes", "no node that could serve is ready and without the label %s", corev1.LabelNodeExcludeBalancers).as(trouble),
	} {
		if ports := lacking[why.reason]; len(ports) > 0 && (why.reason != "NoReadyPods" || time.Since(s.CreationTimestamp.Time) > grace) {
			why.text = "clients of port " + listing.Short(ports, 4) + " do not get through: " + why.text
			notices = append(notices, why)
		}
	}
	return out, notices
}

// grace is how long a new Service may be without pods, before that is worth a warning.
const grace = 20 * time.Second

func nameOf(p ltm.Port) string { return fmt.Sprintf("%d/%s", p.Port, p.Protocol) }

// keepSources has the pods of a Service with externalTrafficPolicy Local see the clients whose answers pass the device.
// If the inventory is silent on that, the Service keeps what it has there.
func (d *device) keepSources(s *corev1.Service, want *ltm.Service, has ltm.State) []notice {
	if !isLocal(s) {
		return nil
	}
	want.KeepSource, want.Near = d.KeepSource, d.s.config.Near
	switch {
	case len(d.KeepSource) > 0:
		return []notice{normal("SourceKept", "on %s, pods see the addresses of the clients in %v, and the BIG-IP's for all others", d.Name, d.KeepSource)}
	case d.KeepSource == nil && len(has.KeepSource) > 0:
		want.KeepSource, want.Near = has.KeepSource, nil
		return []notice{warning("SourceKept", "its pods go on seeing the clients' addresses, and clients whose answers do not pass %s get none. "+
			`The inventory needs keep_client_addresses = ["NETWORK"] in that services block, or [] to end it`, d.Name).as(fromEarlier)}
	}
	return []notice{normal("SourceNotKept", "externalTrafficPolicy is Local, but pods see the address of %s: the inventory names no clients in keep_client_addresses", d.Name)}
}

const maxIdleTimeout = 720 * time.Hour

func affinity(s *corev1.Service) time.Duration {
	if s.Spec.SessionAffinity != corev1.ServiceAffinityClientIP {
		return 0
	}
	seconds := corev1.DefaultClientIPServiceAffinitySeconds
	if c := s.Spec.SessionAffinityConfig; c != nil && c.ClientIP != nil {
		seconds = ptr.Deref(c.ClientIP.TimeoutSeconds, seconds)
	}
	return time.Duration(seconds) * time.Second
}

// sourceRanges returns the clients that are let in. A range that cannot be read lets none in.
func sourceRanges(s *corev1.Service) (ranges []netip.Prefix, notices []notice) {
	for _, text := range s.Spec.LoadBalancerSourceRanges {
		prefix, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			notices = []notice{warning("InvalidSourceRange", "the source range %.60q lets no client in: write it as 192.0.2.0/24", text)}
			prefix = netip.PrefixFrom(netip.IPv6Unspecified(), 128)
		}
		ranges = append(ranges, prefix.Masked())
	}
	if len(ranges) > 0 && !slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Addr().Is4() }) {
		notices = append(notices, warning("NoSourceRange", "no source range is IPv4, so no client gets through: add one").as(refused))
	}
	return ranges, notices
}

// plainPath matches the paths that are safe in the request of a monitor.
var plainPath = regexp.MustCompile(`^/[A-Za-z0-9/._~?=&%-]*$`)

func monitorOf(s *corev1.Service) (m ltm.Monitor, valid bool) {
	text := s.Annotations[lbconfig.AnnotationMonitor]
	switch kind := ltm.MonitorKind(text); kind {
	case "", ltm.MonitorTCP, ltm.MonitorICMP, ltm.MonitorNone:
		return ltm.Monitor{Kind: cmp.Or(kind, ltm.MonitorTCP)}, true
	}
	if len(text) > 201 || !plainPath.MatchString(text) {
		return ltm.Monitor{Kind: ltm.MonitorTCP}, false
	}
	return ltm.Monitor{Kind: ltm.MonitorHTTP, Path: text}, true
}

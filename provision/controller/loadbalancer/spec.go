package loadbalancer

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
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
	out := ltm.Service{Namespace: s.Namespace, Name: s.Name, KeepSource: isLocal(s), Affinity: affinity(s)}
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
	if out.KeepSource {
		notices = append(notices, normal("SourceKept", "externalTrafficPolicy is Local, so pods see the clients' addresses. Clients only get answers if the nodes route to them through the BIG-IP"))
	}
	for _, p := range s.Spec.Ports {
		port := ltm.Port{Protocol: ltm.Protocol(p.Protocol), Port: uint16(p.Port), Members: from.members(s, p)}
		port.HTTP = strings.EqualFold(ptr.Deref(p.AppProtocol, ""), "http")
		switch {
		case port.Protocol != ltm.TCP && port.Protocol != ltm.UDP:
			notices = append(notices, warning("UnsupportedPort", "port %d is not served: its protocol is %s, and only TCP and UDP are balanced", p.Port, p.Protocol))
			continue
		case from.kind == lbconfig.Nodes && p.NodePort == 0:
			notices = append(notices, warning("NoNodePort", "clients of port %d do not get through: the members are nodes, and it has no node port. Set allocateLoadBalancerNodePorts to true", p.Port))
		case !slices.ContainsFunc(from.podMembers(p), active):
			notices = append(notices, warning("NoReadyPods", "clients of port %d do not get through: no pod is ready for it. Check the pods, the selector and the targetPort", p.Port))
		case !slices.ContainsFunc(port.Members, active):
			notices = append(notices, warning("NoNodes", "clients of port %d do not get through: no node that could serve it is ready and without the label %s", p.Port, corev1.LabelNodeExcludeBalancers))
		}
		switch {
		case from.kind == lbconfig.Nodes && s.Spec.HealthCheckNodePort != 0:
			port.Monitor = ltm.Monitor{Kind: ltm.MonitorHTTP, Port: uint16(s.Spec.HealthCheckNodePort), Path: "/healthz"} // kube-proxy answers
		case port.Protocol == ltm.TCP || monitor.Kind == ltm.MonitorNone:
			port.Monitor = monitor
		}
		out.Ports = append(out.Ports, port)
	}
	return out, notices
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
	texts := s.Spec.LoadBalancerSourceRanges
	if older := strings.TrimSpace(s.Annotations[corev1.AnnotationLoadBalancerSourceRangesKey]); len(texts) == 0 && older != "" {
		texts = strings.Split(older, ",")
	}
	for _, text := range texts {
		prefix, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			notices = append(notices, warning("InvalidSourceRange", "the source range %.60q lets no client in: write it as 192.0.2.0/24", text))
			prefix = netip.PrefixFrom(netip.IPv6Unspecified(), 128)
		}
		ranges = append(ranges, prefix.Masked())
	}
	return ranges, notices
}

// plainPath matches the paths that are safe in the request of a monitor.
var plainPath = regexp.MustCompile(`^/[A-Za-z0-9/._~?=&%-]*$`)

func monitorOf(s *corev1.Service) (m ltm.Monitor, valid bool) {
	text := s.Annotations[lbconfig.AnnotationMonitor]
	switch kind := ltm.MonitorKind(text); kind {
	case "", ltm.MonitorTCP, ltm.MonitorICMP, ltm.MonitorNone:
		return ltm.Monitor{Kind: kind}, true
	}
	if len(text) > 201 || !plainPath.MatchString(text) {
		return ltm.Monitor{}, false
	}
	return ltm.Monitor{Kind: ltm.MonitorHTTP, Path: text}, true
}

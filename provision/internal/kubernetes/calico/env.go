package calico

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// container is a container of the calico-node DaemonSet that is being patched. c is nil if Calico's manifest
// lacks the container.
type container struct {
	p *patcher
	c *corev1.Container
}

// container returns the named container of list. If it is missing, an error is recorded and the methods of the
// result do nothing.
func (p *patcher) container(list []corev1.Container, name string) container {
	for i := range list {
		if list[i].Name == name {
			return container{p, &list[i]}
		}
	}
	p.fail("DaemonSet calico-node has no container %s", name)
	return container{p, nil}
}

// variable is an environment variable of a container.
type variable struct {
	name, value string
	inRelease   bool // Calico's manifest must already set it; if not, it was probably renamed
}

// The variables that pin Felix's data plane.
const (
	BackendVariable = "FELIX_IPTABLESBACKEND"
	ModeVariable    = "FELIX_NFTABLESMODE"
)

// nodeEnv returns the variables that drover sets for every calico-node.
func nodeEnv() []variable {
	return []variable{
		// drover creates the pool. Otherwise the first node to start would create a default one
		// with IPIP, before the inventory's pool exists.
		{name: "NO_DEFAULT_POOLS", value: "true"},
		{name: "CALICO_IPV4POOL_IPIP", value: "Never", inRelease: true},
		// BGP must use the address that the inventory and the BIG-IPs have; "first-found" may
		// choose another one on hosts with several interfaces.
		{name: "IP_AUTODETECTION_METHOD", value: "kubernetes-internal-ip"},
		// Left to itself, Felix takes legacy iptables on a host that lacks the program iptables, and from 3.32 on its
		// own nftables mode. When it changes its mind, the former rules stay and drop the traffic of new pods.
		{name: BackendVariable, value: "NFT"},
		{name: ModeVariable, value: "Disabled"},
	}
}

// felixEnv returns settings of Felix, Calico's agent on each node, as environment variables. Those take precedence
// over the FelixConfiguration object, which Calico partly writes itself.
func felixEnv(settings map[string]string) []variable {
	var out []variable
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		out = append(out, variable{name: "FELIX_" + name, value: settings[name]})
	}
	return out
}

// set replaces existing variables in place and appends new ones. The names of Felix's variables are
// case-insensitive.
func (c container) set(vars ...variable) {
	if c.c == nil {
		return
	}
	for _, v := range vars {
		value := corev1.EnvVar{Name: v.name, Value: v.value}
		switch i := c.index(v.name); {
		case i >= 0:
			c.c.Env[i] = value
		case v.inRelease:
			c.p.fail("container %s has no variable %s", c.c.Name, v.name)
		default:
			c.c.Env = append(c.c.Env, value)
		}
	}
}

// index returns the position of a variable in the container's environment, or -1.
func (c container) index(name string) int {
	return slices.IndexFunc(c.c.Env, func(e corev1.EnvVar) bool {
		return e.Name == name || strings.HasPrefix(name, "FELIX_") && strings.EqualFold(e.Name, name)
	})
}

// mustHave records an error unless the container sets the variable to this value.
func (c container) mustHave(name, value string) {
	if c.c == nil {
		return
	}
	if i := c.index(name); i < 0 || c.c.Env[i].Value != value {
		c.p.fail("container %s does not set %s to %q", c.c.Name, name, value)
	}
}

// mustNotHave records an error if the container sets one of these variables, as an edited manifest might.
// calico-node exits if they are combined with NO_DEFAULT_POOLS.
func (c container) mustNotHave(names ...string) {
	if c.c == nil {
		return
	}
	for _, name := range names {
		if c.index(name) >= 0 {
			c.p.fail("container %s sets %s, which contradicts NO_DEFAULT_POOLS", c.c.Name, name)
		}
	}
}

func (c container) resources(r corev1.ResourceRequirements) {
	if c.c != nil {
		c.c.Resources = r
	}
}

// setReadinessPeriod sets the period of the readiness probe in seconds.
func (c container) setReadinessPeriod(every int32) {
	if c.c == nil {
		return
	}
	if c.c.ReadinessProbe == nil {
		c.p.fail("container %s has no readiness probe", c.c.Name)
		return
	}
	c.c.ReadinessProbe.PeriodSeconds = every
}

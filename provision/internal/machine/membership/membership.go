package membership

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
)

// Dir is drover's state directory on a host.
const Dir = "/var/lib/drover"

// Path is the membership file, which records the cluster that a host belongs to. Its name ends in .drover,
// because drover's scan of a host returns the content of such files.
const Path = Dir + "/cluster.drover"

// Note is the content of a membership file. Fields that older versions did not write are empty.
type Note struct {
	Cluster  string
	UID      string // identifies the cluster; it is the key ID of the cluster CA
	Host     string // the host's name in the inventory
	Settings Settings
}

// Settings holds a cluster's immutable settings and the host's version of Kubernetes, by their names in the inventory.
type Settings map[string]string

// names lists the settings in the order in which they are written.
var names = [...]string{"kubernetes", "pod_cidr", "service_cidr", "block_size", encapsulation}

// encapsulation is recorded only by a cluster that has one, so that the files of earlier clusters stay as they are.
const encapsulation = "encapsulation"

// Setting is an immutable setting with its value and position in the inventory.
type Setting struct {
	Name  string
	Value string
	At    diag.Range
	// Why explains why drover cannot change the setting. Instead suggests an alternative to the operator.
	Why, Instead string
}

const moveInstead = "to have another one, make a new cluster with it and move the workloads there"

// Of returns the immutable settings of an inventory.
func Of(c *inventory.Cluster) []Setting {
	return []Setting{
		{"pod_cidr", c.PodCIDR.Masked().String(), c.Where.At("pod_cidr"),
			"drover has no verb for it: the nodes hold blocks of the old network, the pods that run have addresses of it, and\nthe BIG-IPs have routes to it.",
			moveInstead},
		{"service_cidr", c.ServiceCIDR.Masked().String(), c.Where.At("service_cidr"),
			"drover has no verb for it: the Services there are keep their addresses, and the pods that run still use the old\naddresses of the API and of DNS.",
			moveInstead},
		{"block_size", strconv.Itoa(c.Calico.BlockSize), c.Calico.Where.At("block_size"),
			"drover has no verb for it: the nodes hold blocks of the old size, and Calico cannot change a pool's block size while it is\nin use.",
			moveInstead},
		{encapsulation, string(cmp.Or(c.Calico.Encapsulation, inventory.EncapsulationNone)), c.Calico.Where.At(encapsulation),
			"drover has no verb for it: the pods that run have an MTU that fits the old one, and all routes to pods would change at once.",
			moveInstead},
	}
}

// New returns the membership record for a host of the inventory.
func New(c *inventory.Cluster, uid, host string) Note {
	n := Note{Cluster: c.Name, UID: uid, Host: host, Settings: Settings{"kubernetes": c.Kubernetes}}
	for _, s := range Of(c) {
		if n.Value(s.Name) != s.Value {
			n.Settings[s.Name] = s.Value
		}
	}
	return n
}

// Value returns a setting, or "" if the note does not tell it.
func (n Note) Value(name string) string {
	if name == encapsulation {
		return cmp.Or(n.Settings[name], string(inventory.EncapsulationNone))
	}
	return n.Settings[name]
}

// Text returns the content of the membership file.
func (n Note) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster=%s\nuid=%s\nhost=%s\n", n.Cluster, n.UID, n.Host)
	for _, name := range names {
		if name != encapsulation || n.Value(name) != string(inventory.EncapsulationNone) {
			fmt.Fprintf(&b, "%s=%s\n", name, n.Settings[name])
		}
	}
	return b.String()
}

// Matches reports whether n and o agree. It ignores unknown settings, which a newer drover may have written.
func (n Note) Matches(o Note) bool {
	for _, name := range names {
		if n.Value(name) != o.Value(name) {
			return false
		}
	}
	return n.Cluster == o.Cluster && n.UID == o.UID && n.Host == o.Host
}

// Parse parses a membership file.
func Parse(text string) Note {
	kv := host.Pairs(text)
	n := Note{Cluster: kv["cluster"], UID: kv["uid"], Host: kv["host"], Settings: kv}
	for _, key := range []string{"cluster", "uid", "host"} {
		delete(n.Settings, key)
	}
	return n
}

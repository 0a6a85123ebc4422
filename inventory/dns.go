package inventory

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// CoreDNS is the DNS server of the cluster. A name server is "ADDRESS" or "ADDRESS:PORT".
type CoreDNS struct {
	Where    Where  `json:"-"`
	Version  string `json:"version"`
	Replicas int    `json:"replicas"`
	// Forwarders are asked for all other names. Without any, the name servers of the host are.
	Forwarders []string              `json:"forwarders,omitempty"`
	Hosts      map[string]netip.Addr `json:"hosts,omitempty"` // fixed names
	Zones      []Zone                `json:"zones,omitempty"`
}

// Zone is a DNS zone that has name servers of its own.
type Zone struct {
	Where   Where    `json:"-"`
	Name    string   `json:"name"`
	Servers []string `json:"servers"`
}

var corednsSpec = func() blockSpec {
	s := componentSpec("coredns", "The name service for pods.", `"1.14.7"`, "coredns",
		attrSpec{name: "replicas", example: `2`, help: "How many pods of it there are."},
		attrSpec{name: "forwarders", example: `["10.20.0.53", "10.21.0.53"]`, unset: "those of the hosts", restarts: "coredns",
			help: "The name servers for all names outside the cluster, as `ADDRESS` or `ADDRESS:PORT`."},
		attrSpec{name: "hosts", example: `{ "db.example.net" = "10.20.5.7" }`, unset: "none", restarts: "coredns",
			help: "Names with fixed addresses. They win over all name servers."})
	s.blocks = []blockSpec{{
		kind: "zone", named: true, label: "corp.example.net", several: true,
		help: "A DNS zone that has name servers of its own.",
		attrs: []attrSpec{{name: "servers", example: `["10.20.0.53"]`, required: true, restarts: "coredns",
			help: "Its name servers, as `ADDRESS` or `ADDRESS:PORT`."}},
	}}
	return s
}()

func decodeCoreDNS(b *block, c *CoreDNS) {
	c.Where = b.where
	b.version("version", &c.Version)
	number(b, "replicas", &c.Replicas, atLeastOne)
	c.Forwarders = b.nameServers("forwarders")
	hosts, ok := b.textMap("hosts")
	for _, name := range sortedKeys(hosts) {
		at := b.where.AtKey("hosts", name)
		switch address, err := netip.ParseAddr(hosts[name]); {
		case !ok || !b.outsideName(name, at):
		case err != nil || address.Zone() != "":
			b.d.report(diag.Problem{Code: CodeAddress, At: &at, Summary: fmt.Sprintf("%q is not an address", hosts[name]), Fix: "write " + b.spec.mustAttr("hosts").sample()})
		case c.Hosts == nil:
			c.Hosts = map[string]netip.Addr{name: address}
		default:
			c.Hosts[name] = address
		}
	}
	first := map[string]diag.Range{}
	b.each(map[string]diag.Range{}, func(inner *block, _ bool) {
		b.d.unique(first, inner.spec.kind, inner.name, inner.where)
		c.Zones = append(c.Zones, Zone{Where: inner.where, Name: inner.name, Servers: inner.nameServers("servers")})
	})
}

// outsideName reports whether name is a DNS name outside the cluster's own zone, and records a problem if not.
func (b *formats) outsideName(name string, at diag.Range) bool {
	p := diag.Problem{Code: CodeName, At: &at}
	switch {
	case len(name) > 253 || !dnsName.MatchString(name):
		p.Summary, p.Fix = fmt.Sprintf("%q is not a DNS name", name), `write it in lower case, without * and without a dot at the end, such as "corp.example.net" or "30.10.in-addr.arpa"`
	case strings.HasSuffix("."+name, ".cluster.local"):
		p.Summary, p.Fix = name+" is in the cluster's own zone", "make a Service for such a name"
	default:
		return true
	}
	b.d.report(p)
	return false
}

// maxNameServers is how many CoreDNS takes for a zone. With more it does not start.
const maxNameServers = 15

// nameServers reads a list of ADDRESS or ADDRESS:PORT.
func (b *formats) nameServers(name string) []string {
	list, ok := b.texts(name)
	if ok && len(list) == 0 {
		b.empty(name, b.where.At(name))
	}
	if len(list) > maxNameServers {
		b.d.report(diag.Problem{Code: CodeOutOfRange, At: b.where.At(name).Ptr(), Summary: fmt.Sprintf("%s has more than %d name servers", name, maxNameServers), Fix: "remove some"})
	}
	for i, text := range list {
		if a := serverAddress(text); !a.Is4() || a.IsLoopback() || a.IsUnspecified() {
			b.d.report(diag.Problem{
				Code: CodeAddress, At: b.where.AtElement(name, i).Ptr(),
				Summary: fmt.Sprintf("%q is not a name server that pods can ask", text), Fix: "write IPv4 addresses, and none of loopback: " + b.spec.mustAttr(name).sample(),
			})
		}
	}
	return list
}

// serverAddress returns the address of a name server, which is invalid if text is.
func serverAddress(text string) netip.Addr {
	if at, err := netip.ParseAddrPort(text); err == nil && at.Port() != 0 {
		return at.Addr()
	}
	a, _ := netip.ParseAddr(text)
	return a
}

// checkDNS reports name servers that are the cluster's own. CoreDNS ends when it finds that it asks itself.
func (d validator) checkDNS(c *Cluster) {
	check := func(w Where, attr string, servers []string) {
		for i, s := range servers {
			if c.ServiceCIDR.IsValid() && serverAddress(s) == c.DNSAddress() {
				d.report(diag.Problem{Code: CodeAddress, At: w.AtElement(attr, i).Ptr(), Summary: s + " is CoreDNS itself", Fix: "remove it"})
			}
		}
	}
	check(c.CoreDNS.Where, "forwarders", c.CoreDNS.Forwarders)
	for _, z := range c.CoreDNS.Zones {
		check(z.Where, "servers", z.Servers)
	}
}

package inventory

import (
	"fmt"
	"net/netip"
	"net/url"
	"regexp"

	"github.com/droverctl/drover/inventory/diag"
)

// PuppetDB is the block puppetdb: where drover looks up hosts and their SSH host keys.
type PuppetDB struct {
	Where Where  `json:"-"`
	URL   string `json:"url"`
	// Cert, Key and CA are files: the client certificate, its key, and the CA of PuppetDB's
	// certificate. Empty: the files of this machine's Puppet agent.
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
	CA   string `json:"ca,omitempty"`

	Cluster    string `json:"cluster"`     // value of pp_cluster in the hosts' certificates
	MasterRole string `json:"master_role"` // value of pp_role in the certificates of masters
	NodeRole   string `json:"node_role"`   // and in those of nodes
	// Name says what imported hosts are named after.
	Name    PuppetName `json:"name"`
	Address string     `json:"address"` // path of the fact with a host's address
	// FailureDomain is the path of a fact or of a certificate extension. Empty: pp_zone, then pp_datacenter.
	FailureDomain string   `json:"failure_domain,omitempty"`
	MaxAge        Seconds  `json:"max_age_seconds"`  // older facts are ignored
	HostKeys      bool     `json:"host_keys"`        // read host keys from the ssh fact at each run
	Ignore        []string `json:"ignore,omitempty"` // certnames of hosts that the import leaves out
}

// PuppetName is the source of a host's name.
type PuppetName string

// NameCertname is the first part of the certname, NameHostname the fact networking.hostname.
const (
	NameCertname PuppetName = "certname"
	NameHostname PuppetName = "hostname"
)

// DefaultPuppetDB returns the defaults of the block.
func DefaultPuppetDB() PuppetDB {
	return PuppetDB{
		MasterRole: string(RoleMaster), NodeRole: string(RoleNode), Name: NameCertname,
		Address: "facts.networking.ip", MaxAge: 2 * 60 * 60,
	}
}

var (
	certname = regexp.MustCompile(`^[a-z0-9]([-a-z0-9_.]{0,253}[a-z0-9])?$`)
	factPath = regexp.MustCompile(`^(facts|trusted\.extensions)(\.[A-Za-z0-9_-]+)+$`)
)

// factAges is the allowed range of MaxAge, in seconds. Puppet agents run every half hour, so a very short age would
// reject most facts. A very long one would accept hosts that no longer exist.
var factAges = span{60, 7 * 24 * 60 * 60}

func decodePuppetDB(b *block, p *PuppetDB) {
	*p = DefaultPuppetDB()
	p.Where = b.where
	b.url("url", &p.URL)
	b.plainOnLoopback("url", &p.URL)
	b.path("cert", &p.Cert)
	b.path("key", &p.Key)
	b.path("ca", &p.CA)
	b.text("cluster", &p.Cluster)
	b.text("master_role", &p.MasterRole)
	b.text("node_role", &p.NodeRole)
	choice(b, "name", &p.Name, NameCertname, NameHostname)
	b.fact("address", &p.Address)
	b.fact("failure_domain", &p.FailureDomain)
	b.duration("max_age", &p.MaxAge, factAges)
	b.flag("host_keys", &p.HostKeys)
	if list, ok := b.texts("ignore"); ok {
		p.Ignore = list
	}
}

// plainOnLoopback reports a plain HTTP URL of another machine. An attacker on the network could
// send wrong host keys.
func (b *block) plainOnLoopback(name string, dst *string) {
	if *dst == "" || PlainOnLoopback(*dst) {
		return
	}
	b.d.report(diag.Problem{
		Code: CodeURL, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s uses plain HTTP to another machine", name),
		Detail:  "drover trusts the host keys from PuppetDB, so the connection must be secure. Plain HTTP is only allowed to 127.0.0.1.",
		Fix:     "write " + b.spec.mustAttr(name).sample(),
	})
	*dst = ""
}

// PlainOnLoopback reports whether a URL uses HTTPS or points to this machine.
func PlainOnLoopback(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" {
		return err == nil && u.Scheme == "https"
	}
	a, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && a.IsLoopback()
}

// fact reads the path of a fact or of a certificate extension.
func (b *block) fact(name string, dst *string) {
	if !b.text(name, dst) || IsFactPath(*dst) {
		return
	}
	b.d.report(diag.Problem{
		Code: CodeFact, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s %q is not the path of a fact", name, *dst),
		Detail:  "It must begin with facts. or trusted.extensions. and have only letters, digits, - and _ in its parts.",
		Fix:     "write " + b.spec.mustAttr(name).sample(),
	})
	*dst = ""
}

// IsFactPath reports whether text is the path of a fact or of a certificate extension.
func IsFactPath(text string) bool { return factPath.MatchString(text) }

// IsCertname reports whether text can be a certname.
func IsCertname(text string) bool { return certname.MatchString(text) }

// certname reads the name in a host's Puppet certificate.
func (b *formats) certname(name string, dst *string) {
	if !b.text(name, dst) || certname.MatchString(*dst) {
		return
	}
	b.d.report(diag.Problem{
		Code: CodeCertname, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%q cannot be a certname", *dst),
		Fix:     "write the output of `puppet config print certname` on the host: lower-case letters, digits, - _ and .",
	})
	*dst = ""
}

// checkCertnames reports two hosts with the same certname. PuppetDB would return the same SSH host keys for
// both.
func (d validator) checkCertnames(c *Cluster) {
	first := map[string]Host{}
	for _, h := range c.Hosts() {
		before, taken := first[h.Certname]
		if h.Certname == "" {
			continue
		}
		if !taken {
			first[h.Certname] = h
			continue
		}
		d.report(diag.Problem{
			Code: CodeCertname, At: h.Where.At("certname").Ptr(),
			Summary: fmt.Sprintf("%s %q has a certname that is taken: %s", h.Role, h.Name, h.Certname),
			Detail:  fmt.Sprintf("%s %q has it at %s.", before.Role, before.Name, before.Where.At("certname")),
			Fix:     "write the certname of each host, or remove one of the two",
		})
	}
}

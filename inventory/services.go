package inventory

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// Services is the block services of a BIG-IP: the partition in which the cluster's Services of type LoadBalancer
// get their virtual servers.
type Services struct {
	Where     Where          `json:"-"`
	Partition string         `json:"partition"`
	User      string         `json:"user"`
	Password  Secret         `json:"password"`
	Addresses []AddressRange `json:"addresses"` // for virtual servers; no two ranges of an inventory overlap
	// URLs are those of the management API, as https://HOST[:PORT]: one, or one for each unit of a sync group.
	URLs []string `json:"urls"`
	// CA has certificates in PEM: the CAs of the management API's certificate, or that certificate itself.
	CA string `json:"ca"`
	// KeepClientAddresses has the clients whose answers pass the BIG-IP. It is nil if the inventory is silent on that.
	KeepClientAddresses []netip.Prefix `json:"keep_client_addresses,omitzero"`
	MaxVirtualServers   int            `json:"max_virtual_servers"` // of the cluster
	// Members and DefaultClass are the same in all blocks of an inventory.
	Members      Members `json:"members"`
	DefaultClass bool    `json:"default_class"` // Services without a loadBalancerClass are served too
}

// Members says what the members of a Service's pools are.
type Members string

// MembersPods are the pods, which a BIG-IP reaches by the routes of BGP. MembersNodes are the nodes, at the
// Service's node ports.
const (
	MembersPods  Members = "pods"
	MembersNodes Members = "nodes"
)

// AddressRange is the IPv4 addresses from First to Last, both included.
type AddressRange struct{ First, Last netip.Addr }

// String formats r as FIRST-LAST, or as its only address.
func (r AddressRange) String() string {
	if r.First == r.Last {
		return r.First.String()
	}
	return r.First.String() + "-" + r.Last.String()
}

// MarshalText encodes r as String does.
func (r AddressRange) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// Contains reports whether a is in r.
func (r AddressRange) Contains(a netip.Addr) bool { return r.overlaps(AddressRange{a, a}) }

// Size returns the number of addresses in r.
func (r AddressRange) Size() int { return int(asNumber(r.Last)-asNumber(r.First)) + 1 }

func (r AddressRange) overlaps(o AddressRange) bool {
	return r.First.Compare(o.Last) <= 0 && o.First.Compare(r.Last) <= 0
}

func asNumber(a netip.Addr) uint32 { return binary.BigEndian.Uint32(a.AsSlice()) }

// rangeOfNetwork returns all addresses of an IPv4 network.
func rangeOfNetwork(p netip.Prefix) AddressRange {
	var last [4]byte
	binary.BigEndian.PutUint32(last[:], asNumber(p.Addr())|^uint32(0)>>p.Bits())
	return AddressRange{p.Addr(), netip.AddrFrom4(last)}
}

// ServingBigIPs returns the BIG-IPs that have a services block.
func (c *Cluster) ServingBigIPs() []BigIP {
	return slices.DeleteFunc(slices.Clone(c.BigIPs), func(b BigIP) bool { return b.Services == nil })
}

var servicesSpec = blockSpec{
	kind: "services",
	help: "Gives each Service of type `LoadBalancer` a virtual server on this BIG-IP. Of a pair, only one unit has the block.",
	attrs: []attrSpec{
		{name: "partition", example: `"prod1"`, required: true,
			help: "The partition for the cluster's objects. It must exist, and it cannot be `Common`."},
		{name: "user", example: `"drover"`, required: true, help: "A user with the role Manager in that partition."},
		{name: "password", example: `file("/etc/drover/bigip.secret")`, required: true, secret: true, help: "The password of that user."},
		{name: "addresses", example: `["192.0.2.10-192.0.2.99"]`, required: true,
			help: "The addresses for virtual servers: ranges, single addresses, or networks with their first and last address."},
		{name: "ca", example: `file("/etc/drover/bigip.crt")`, required: true,
			help: "In PEM, the CA of the management API's certificate, or that certificate itself: of a pair, those of both units."},
		{name: "urls", example: `["https://10.80.0.5", "https://10.80.0.6"]`, unset: "`https://` and `peer_address`",
			help: "Where the masters reach the management API. A pair has one for each unit."},
		{name: "keep_client_addresses", example: `["198.51.100.0/24"]`, unset: "none",
			help: "The networks of clients to which the hosts route through this BIG-IP. Pods behind `externalTrafficPolicy: Local` see their addresses."},
		{name: "max_virtual_servers", example: `10000`, help: "How many virtual servers the cluster may have on this BIG-IP."},
		{name: "members", example: `"pods"`,
			help: "What the pools consist of: the pods, or the nodes with their node ports. It is the same for all BIG-IPs."},
		{name: "default_class", example: `true`,
			help: "Whether Services without a `loadBalancerClass` are served too. It is the same for all BIG-IPs."},
	},
}

// servicesBlock reads the attributes that only a services block has.
type servicesBlock struct{ *block }

// decodeServices decodes the services block of the BIG-IP with this peer address.
func decodeServices(b servicesBlock, peer netip.Addr) *Services {
	s := &Services{Where: b.where, Members: MembersPods, DefaultClass: true, MaxVirtualServers: 5000, URLs: []string{"https://" + peer.String()}}
	b.partition("partition", &s.Partition)
	b.text("user", &s.User)
	b.secret("password", &s.Password)
	b.addressRanges("addresses", &s.Addresses)
	b.certificates("ca", &s.CA, "; a BIG-IP has its own in /config/httpd/conf/ssl.crt/server.crt")
	b.managementURLs("urls", &s.URLs)
	kept := []netip.Prefix{}
	if b.cidrs("keep_client_addresses", &kept); b.where.Written("keep_client_addresses") {
		s.KeepClientAddresses = kept
	}
	number(b.block, "max_virtual_servers", &s.MaxVirtualServers, atLeastOne)
	choice(b.block, "members", &s.Members, MembersPods, MembersNodes)
	b.flag("default_class", &s.DefaultClass)
	return s
}

var partitionName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]{0,63}$`)

// partition reads the name of a partition other than Common, which all users of a BIG-IP share.
func (b servicesBlock) partition(name string, dst *string) {
	if !b.text(name, dst) || partitionName.MatchString(*dst) && *dst != "Common" {
		return
	}
	b.d.report(diag.Problem{
		Code: CodeName, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%q cannot be the cluster's partition", *dst),
		Detail:  "Its name begins with a letter, and has up to 64 letters, digits, - _ and dots. Common belongs to all users of the BIG-IP.",
		Fix:     "have a partition made for the cluster, and write its name: " + b.spec.mustAttr(name).sample(),
	})
}

// filledTexts reads a list of strings that is not empty. It returns nil if the list is unset or wrong.
func (b servicesBlock) filledTexts(name string) []string {
	list, ok := b.texts(name)
	if !ok {
		return nil
	}
	if len(list) == 0 {
		b.empty(name, b.where.At(name))
	}
	return list
}

// addressRanges reads a list of ranges. If one is wrong, none is stored, so that indexes match the inventory.
func (b servicesBlock) addressRanges(name string, dst *[]AddressRange) {
	var ranges []AddressRange
	for i, text := range b.filledTexts(name) {
		ranges = append(ranges, b.asRange(name, text, b.where.AtElement(name, i)))
	}
	if !slices.Contains(ranges, AddressRange{}) {
		*dst = ranges
	}
}

// asRange parses FIRST-LAST, an address or a network. If text is invalid, it reports a problem and returns zero.
func (b servicesBlock) asRange(name, text string, at diag.Range) AddressRange {
	var r AddressRange
	if strings.Contains(text, "/") {
		network := b.asCIDR(name, text, at)
		if !network.IsValid() {
			return AddressRange{}
		}
		r = rangeOfNetwork(network)
	} else {
		first, last, two := strings.Cut(text, "-")
		if !two {
			last = first
		}
		r.First, _ = netip.ParseAddr(strings.TrimSpace(first)) // zero if invalid
		r.Last, _ = netip.ParseAddr(strings.TrimSpace(last))
	}
	p := diag.Problem{
		Code: CodeAddress, At: &at, Summary: fmt.Sprintf("%q is not a range of IPv4 addresses", text),
		Fix: `write "192.0.2.10-192.0.2.99", "192.0.2.10" or "192.0.2.64/26"`,
	}
	switch {
	case !r.First.Is4() || !r.Last.Is4():
	case r.Last.Less(r.First):
		p.Fix = fmt.Sprintf("write the lower address first: %q", AddressRange{r.Last, r.First})
	case !r.First.IsGlobalUnicast() || !r.Last.IsGlobalUnicast():
		p.Summary = fmt.Sprintf("%q has addresses that a virtual server cannot have", text)
		p.Fix = "write addresses that clients reach through the BIG-IP"
	default:
		return r
	}
	b.d.report(p)
	return AddressRange{}
}

// managementURLs reads a list of https://HOST[:PORT].
func (b servicesBlock) managementURLs(name string, dst *[]string) {
	list := b.filledTexts(name)
	for i, text := range list {
		list[i] = strings.TrimRight(text, "/")
		if u, err := url.Parse(text); err == nil && list[i] == "https://"+u.Host && isRegistry(u.Host) {
			continue
		}
		if strings.Contains(text, "@") { // it may contain a password
			b.d.sources.hide(rangeOf(b.attrs[name].Range))
		}
		list[i] = ""
		b.d.report(diag.Problem{
			Code: CodeURL, At: b.where.AtElement(name, i).Ptr(),
			Summary: fmt.Sprintf("an element of %s is not the URL of a management API", name),
			Detail:  "It is https:// and a host, with or without a port.", Fix: "write " + b.spec.mustAttr(name).sample(),
		})
	}
	if b.where.Written(name) {
		*dst = list
	}
}

// checkServices checks the services blocks against each other and against the cluster's networks.
func (d validator) checkServices(c *Cluster) {
	serving := c.ServingBigIPs()
	for i, f5 := range serving {
		for j := range f5.Services.Addresses {
			d.checkRange(c, serving[:i+1], j)
		}
		d.checkAgreement(serving[0], f5)
		d.checkURLs(serving[:i+1])
	}
}

// checkRange reports the range with index i of the last BIG-IP if it has an address that is in use: in a network of
// the cluster, by a machine, or in a range before it.
func (d validator) checkRange(c *Cluster, upTo []BigIP, i int) {
	s := upTo[len(upTo)-1].Services
	r := s.Addresses[i]
	report := func(code, what, detail, fix string) {
		d.report(diag.Problem{
			Code: code, At: s.Where.AtElement("addresses", i).Ptr(),
			Summary: fmt.Sprintf("the range %s %s", r, what), Detail: detail, Fix: fix,
		})
	}
	for n, network := range []netip.Prefix{c.PodCIDR, c.ServiceCIDR} {
		if attr := []string{"pod_cidr", "service_cidr"}[n]; network.IsValid() && r.overlaps(rangeOfNetwork(network)) {
			report(CodeCIDROverlap, fmt.Sprintf("overlaps %s %s", attr, network), c.origin(attr), "choose addresses outside of the cluster's networks")
			return
		}
	}
	for _, m := range c.machines() {
		if m.address.IsValid() && r.Contains(m.address) {
			report(CodeAddressInCIDR, fmt.Sprintf("has %s, the address of %s %q", m.address, m.kind, m.name),
				fmt.Sprintf("It is set at %s.", m.where.At(m.attr)), "choose addresses that no machine has")
			return
		}
	}
	for _, other := range upTo {
		for j, before := range other.Services.Addresses {
			if other.Services == s && j == i {
				return
			}
			if r.overlaps(before) {
				report(CodeCIDROverlap, fmt.Sprintf("overlaps %s of bigip %q", before, other.Name),
					fmt.Sprintf("That one is at %s.", other.Services.Where.AtElement("addresses", j)),
					"name each address once; of a pair, only one unit has a services block, with the urls of both")
				return
			}
		}
	}
}

// checkAgreement reports settings of the whole cluster that differ between two services blocks.
func (d validator) checkAgreement(first, f5 BigIP) {
	a, b := first.Services, f5.Services
	report := func(attr string, want any) {
		d.report(diag.Problem{
			Code: CodeServices, At: b.Where.At(attr).Ptr(),
			Summary: fmt.Sprintf("%s of bigip %q is not that of bigip %q", attr, f5.Name, first.Name),
			Detail:  fmt.Sprintf("It holds for the whole cluster. The other one is at %s.", a.Where.At(attr)),
			Fix:     fmt.Sprintf("write %s = %#v in both", attr, want),
		})
	}
	if a.Members != b.Members && a.Members != "" && b.Members != "" {
		report("members", a.Members)
	}
	if a.DefaultClass != b.DefaultClass {
		report("default_class", a.DefaultClass)
	}
}

// checkURLs reports URLs of the last BIG-IP that are named before: two writers would undo each other's work.
func (d validator) checkURLs(upTo []BigIP) {
	f5 := upTo[len(upTo)-1]
	for i, u := range f5.Services.URLs {
		for _, other := range upTo {
			j := slices.Index(other.Services.URLs, u)
			if u == "" || !f5.PeerAddress.IsValid() || j < 0 || other.Services == f5.Services && j == i {
				continue
			}
			d.report(diag.Problem{
				Code: CodeServices, At: f5.Services.Where.AtElement("urls", i).Ptr(),
				Summary: fmt.Sprintf("bigip %q has a URL that is taken: %s", f5.Name, u),
				Detail:  fmt.Sprintf("bigip %q has it at %s.", other.Name, other.Services.Where.AtElement("urls", j)),
				Fix:     "name each unit once; of a pair, only one unit has a services block, with the urls of both",
			})
			break
		}
	}
}

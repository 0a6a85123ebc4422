package bigiptest

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Config is a copy of what decides about traffic. The maps are keyed by full path.
type Config struct {
	Active     bool // false on the standby unit of a pair, and while the device is Off
	Virtuals   map[string]Virtual
	Pools      map[string]Pool
	Monitors   map[string]Monitor           // the built-in ones too
	Rules      map[string]string            // the text of each iRule
	DataGroups map[string]map[string]string // each record's data by its name; addresses are prefixes
}

// Virtual is a virtual server. Addresses are without their route domain.
type Virtual struct {
	Name        string
	Description string
	Destination netip.AddrPort // port 0 is any port
	Protocol    string         // "tcp", "udp", "sctp" or "any"
	Source      netip.Prefix   // the clients that it accepts
	Pool        string         // empty if it has none
	SNAT        string         // "none", "automap" or "snat"
	Persistence time.Duration  // how long a client's address stays with its member; 0 if it does not
	IdleTimeout time.Duration  // of its protocol profile; 0 if indefinite
	Enabled     bool           // it and its virtual address are enabled, and it listens on some VLAN
	HTTP        bool           // it has an HTTP profile, and so counts requests
	Profiles    []string
	Rules       []string
}

// Pool is a pool with its members, which are sorted by name.
type Pool struct {
	Name              string
	Description       string
	Monitors          []string
	MinMonitors       int    // how many of Monitors must succeed
	Mode              string // of load balancing, such as "round-robin"
	ServiceDownAction string // "none", "reset", "drop" or "reselect"
	ReselectTries     int
	Members           []Member
}

// Member is a member of a pool.
type Member struct {
	Name        string
	Description string
	Addr        netip.AddrPort
	Monitors    []string // its own, or else its pool's
	Session     string   // "user-enabled", "monitor-enabled" or "user-disabled", also if its node is
	State       string   // "unchecked", "checking", "up", "down" or "user-down", also if its node is
}

// Available reports whether the member takes new connections of clients that persist to it.
func (m Member) Available() bool { return m.State == "up" || m.State == "unchecked" }

// Accepts reports whether the member takes new connections of any client.
func (m Member) Accepts() bool { return m.Available() && m.Session != "user-disabled" }

// Monitor is a health monitor.
type Monitor struct {
	Name     string
	Type     string // "tcp", "http", "https", "udp", "icmp", "gateway-icmp" or "tcp-half-open"
	Interval time.Duration
	Timeout  time.Duration // a member is down when no probe has succeeded for this long
	Port     uint16        // what is probed; 0 is the member's port
	Send     string        // with real carriage returns and line feeds
	Receive  string        // a regular expression; empty accepts any answer
}

// Config returns a copy of the running configuration.
func (d *Device) Config() Config {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.store
	c := Config{
		Active: d.active(), Virtuals: map[string]Virtual{}, Pools: map[string]Pool{}, Monitors: map[string]Monitor{},
		Rules: map[string]string{}, DataGroups: map[string]map[string]string{},
	}
	for name, o := range s.objects[virtuals] {
		c.Virtuals[name] = virtualOf(s, o)
	}
	for name, o := range s.objects[pools] {
		c.Pools[name] = d.poolOf(o)
	}
	for name, o := range s.objects[monitors] {
		_, port, _ := splitPort(o.text("destination"))
		c.Monitors[name] = Monitor{
			Name: name, Type: o.kind.last(), Interval: o.seconds("interval"), Timeout: o.seconds("timeout"), Port: port,
			Send: strings.NewReplacer(`\r`, "\r", `\n`, "\n", `\?`, "?").Replace(o.text("send")), Receive: o.text("recv"),
		}
	}
	for name, o := range s.objects[rules] {
		c.Rules[name] = o.text("apiAnonymous")
	}
	for name, o := range s.objects[dataGroups] {
		c.DataGroups[name] = map[string]string{}
		for _, r := range entries(o.props["records"]) {
			c.DataGroups[name][text(r["name"])] = text(r["data"])
		}
	}
	return c
}

// Pool returns one pool of Config, at the cost of one, and whether it exists.
func (d *Device) Pool(name string) (Pool, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	o := d.store.get(key{pools, name})
	if o == nil {
		return Pool{}, false
	}
	return d.poolOf(o), true
}

func virtualOf(s *store, o *object) Virtual {
	name, port, _ := splitPort(o.text("destination"))
	address := s.get(key{virtualAddresses, name})
	ip, _ := parseAddress(address.text("address"))
	source, _ := parsePrefix(o.text("source"))
	v := Virtual{
		Name: o.path, Description: o.text("description"), Destination: netip.AddrPortFrom(ip, port),
		Protocol: o.text("ipProtocol"), Source: source, Pool: o.text("pool"),
		SNAT:    text(o.props["sourceAddressTranslation"].(props)["type"]),
		Enabled: o.props["enabled"] == true && address.text("enabled") == "yes" && (o.props["vlansEnabled"] == nil || o.props["vlans"] != nil),
	}
	for _, k := range o.uses {
		switch used := s.get(k); {
		case k.space == rules:
			v.Rules = append(v.Rules, k.path)
		case k.space == profiles:
			v.Profiles = append(v.Profiles, k.path)
			v.HTTP = v.HTTP || used.kind.last() == "http"
			v.IdleTimeout = max(v.IdleTimeout, used.seconds("idleTimeout"))
		case used.kind.last() == "source-addr":
			if v.Persistence = used.seconds("timeout"); v.Persistence == 0 {
				v.Persistence = 365 * 24 * time.Hour // "indefinite"
			}
		}
	}
	return v
}

func (d *Device) poolOf(o *object) Pool {
	p := Pool{
		Name: o.path, Description: o.text("description"), Mode: o.text("loadBalancingMode"),
		ServiceDownAction: o.text("serviceDownAction"), ReselectTries: o.number("reselectTries"),
	}
	p.Monitors, p.MinMonitors = parseMonitorRule(o.text("monitor"))
	for _, m := range d.store.list(members + o.path) {
		p.Members = append(p.Members, d.memberOf(m))
	}
	return p
}

func (d *Device) memberOf(o *object) Member {
	name, port, _ := splitPort(o.path)
	ip, _ := parseAddress(o.text("address"))
	m := Member{Name: o.path, Description: o.text("description"), Addr: netip.AddrPortFrom(ip, port)}
	m.Monitors, _ = parseMonitorRule(monitorRule(d.store, o))
	m.Session, m.State = d.condition(o)
	node := d.store.get(key{nodes, name})
	if node.text("session") == "user-disabled" {
		m.Session = "user-disabled"
	}
	if node.text("state") == "user-down" {
		m.State = "user-down"
	}
	return m
}

// monitorRule returns the rule that a member or a node is monitored by, or "".
func monitorRule(s *store, o *object) string {
	switch rule := o.text("monitor"); {
	case rule != "default":
		return rule
	case o.pool != "":
		return s.get(key{pools, o.pool}).text("monitor")
	}
	return ""
}

// condition returns the session and the state of a member or a node as they read: what a user has
// set, and else what the monitors found.
func (d *Device) condition(o *object) (session, state string) {
	session, state = "user-enabled", "unchecked"
	if monitorRule(d.store, o) != "" {
		session, state = "monitor-enabled", "checking"
		if up, known := d.store.health[o.key()]; up || !known && d.options.AssumeUp {
			state = "up"
		} else if known {
			state = "down"
		}
	}
	if o.text("session") == "user-disabled" {
		session = "user-disabled"
	}
	if o.text("state") == "user-down" {
		state = "user-down"
	}
	return session, state
}

func (o *object) text(name string) string { return text(o.props[name]) }

// number returns 0 for a word, such as "indefinite".
func (o *object) number(name string) int {
	n, _ := strconv.Atoi(o.text(name))
	return n
}

func (o *object) seconds(name string) time.Duration {
	return time.Duration(o.number(name)) * time.Second
}

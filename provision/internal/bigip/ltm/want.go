package ltm

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// wanted is a Service as objects. Without ports it asks for nothing to be left.
type wanted struct {
	key     Key
	address netip.Addr
	sources []netip.Prefix        // one for each virtual server of a port
	kept    map[netip.Prefix]bool // the sources without SNAT
	ports   []wantedPort
}

type wantedPort struct {
	pool     part
	monitor  []part   // none or one
	profiles []part   // those that the virtual servers need
	virtual  settings // without the source
	profile  string   // full path of the virtual servers' TCP or UDP profile
	http     string   // full path of the cluster's HTTP profile for the port, wanted or not
	isHTTP   bool
	listed   map[netip.AddrPort]Member
	staying  []netip.AddrPort // the members that are not draining, in order
	unfit    []netip.AddrPort
	sticky   bool
}

type part struct {
	ref      ref
	settings settings
}

func seconds(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }

func isLabel(s string) bool {
	return s != "" && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

func (s Service) validate() error {
	switch {
	case !isLabel(s.Namespace) || !isLabel(s.Name):
		return errors.New("its namespace and name must be DNS labels")
	case !s.Address.IsValid() || s.Address.IsUnspecified():
		return errors.New("it has no address")
	case len(s.Ports) == 0:
		return errors.New("it has no ports")
	case s.Affinity < 0 || s.IdleTimeout < 0:
		return errors.New("a timeout is negative")
	case slices.ContainsFunc(slices.Concat(s.SourceRanges, s.KeepSource, s.Near), func(p netip.Prefix) bool { return !p.IsValid() }):
		return errors.New("a source range is not valid")
	}
	for i, p := range s.Ports {
		problem := ""
		switch path := cmp.Or(p.Monitor.Path, "/"); {
		case p.Protocol != TCP && p.Protocol != UDP:
			problem = "only TCP and UDP can be balanced"
		case p.Port == 0:
			problem = "the port must not be 0"
		case slices.ContainsFunc(s.Ports[:i], func(q Port) bool { return q.Protocol == p.Protocol && q.Port == p.Port }):
			problem = "it is listed twice"
		case !slices.Contains([]MonitorKind{"", MonitorTCP, MonitorHTTP, MonitorICMP, MonitorNone}, p.Monitor.Kind) || p.Monitor.Interval < 0:
			problem = "the monitor must be tcp, http, icmp or none, with an interval that is not negative"
		case path[0] != '/' || strings.ContainsFunc(path, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`\"<>{}`, r) }):
			problem = "the monitor's path must begin with / and be URL-encoded"
		case slices.ContainsFunc(p.Members, func(m Member) bool { return !m.Addr.IsValid() || m.Addr.Port() == 0 }):
			problem = "a member lacks an address or a port"
		}
		if problem != "" {
			return fmt.Errorf("port %d/%s: %s", p.Port, p.Protocol, problem)
		}
	}
	return nil
}

// Virtuals returns how many virtual servers the Service takes. Without an Address it counts those of IPv4.
func (s Service) Virtuals() int {
	sources, _ := s.sources()
	return len(sources) * len(s.Ports)
}

// sources returns one range for each virtual server of a port, and those whose clients keep their addresses. The device
// picks the narrowest that has the client.
func (s Service) sources() (all []netip.Prefix, kept map[netip.Prefix]bool) {
	address := cmp.Or(s.Address, netip.IPv4Unspecified())
	for _, source := range s.SourceRanges {
		if source.Addr().Is4() == address.Is4() {
			all = append(all, source.Masked())
		}
	}
	if len(s.SourceRanges) == 0 {
		all = []netip.Prefix{netip.PrefixFrom(address, 0).Masked()}
	}
	keep := overlaps(all, s.KeepSource)
	all, kept = distinct(slices.Concat(all, keep, overlaps(keep, s.Near))), map[netip.Prefix]bool{}
	for _, source := range all {
		kept[source] = Within(source, s.KeepSource) && !Within(source, s.Near)
	}
	return all, kept
}

// overlaps returns the ranges that are in one of a and in one of b.
func overlaps(a, b []netip.Prefix) (both []netip.Prefix) {
	for _, x := range a {
		for _, y := range b {
			if x.Overlaps(y) {
				both = append(both, slices.MaxFunc([]netip.Prefix{x, y}, func(p, q netip.Prefix) int { return p.Bits() - q.Bits() }).Masked())
			}
		}
	}
	return both
}

// Within reports whether all of a range is in one of the networks.
func Within(p netip.Prefix, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Bits() <= p.Bits() && n.Contains(p.Addr()) })
}

func distinct(all []netip.Prefix) []netip.Prefix {
	slices.SortFunc(all, netip.Prefix.Compare)
	return slices.Compact(all)
}

// want renders a valid Service.
func (o owner) want(s Service) wanted {
	w := wanted{key: Key{s.Namespace, s.Name}, address: s.Address}
	w.sources, w.kept = s.sources()
	for _, p := range s.Ports {
		w.ports = append(w.ports, o.wantPort(s, p))
	}
	return w
}

func (o owner) wantPort(s Service, p Port) wantedPort {
	name, protocol := o.portName(Key{s.Namespace, s.Name}, p.Protocol, p.Port), strings.ToLower(string(p.Protocol))
	w := wantedPort{
		// "reset" would cut the connections of a pod that has closed its listener and finishes its requests.
		pool:    part{ref{kindPool, name}, settings{"monitor": "", "serviceDownAction": "none", "reselectTries": "3"}},
		monitor: wantMonitor(name, p),
		virtual: settings{
			"destination": o.fullPath(withPort(s.Address.String(), p.Port)), "ipProtocol": protocol, "pool": o.fullPath(name),
			"translateAddress": "enabled", "translatePort": "enabled", "enabled": "true", "sourceAddressTranslation": "automap", "persist": "",
		},
		profile: "/Common/" + protocol,
		http:    o.fullPath(name + "_requests"),
		isHTTP:  p.HTTP && p.Protocol == TCP,
		listed:  map[netip.AddrPort]Member{},
		unfit:   p.Unfit,
		sticky:  s.Affinity > 0,
	}
	for _, monitor := range w.monitor {
		w.pool.settings["monitor"] = o.fullPath(monitor.ref.name)
	}
	if p.Protocol == UDP {
		w.pool.settings["serviceDownAction"] = "reselect" // a client that keeps sending would stay with a dead member
	}
	if s.Affinity > 0 {
		w.profiles = append(w.profiles, part{ref{kindPersistence, name + "_affinity"}, settings{"timeout": strconv.Itoa(seconds(s.Affinity))}})
		w.virtual["persist"] = o.fullPath(name + "_affinity")
	}
	if s.IdleTimeout > 0 {
		w.profiles = append(w.profiles, part{ref{kind("profile/" + protocol), name + "_idle"}, settings{"idleTimeout": strconv.Itoa(seconds(s.IdleTimeout))}})
		w.profile = o.fullPath(name + "_idle")
	}
	if w.isHTTP {
		// It is a profile of the cluster's own, so that /Common/http on a virtual server is known to be from others.
		// The parent resets a request with more than 64 headers, or 32 KiB of them, which the pod may well take.
		w.profiles = append(w.profiles, part{ref{kindProfileHTTP, name + "_requests"}, settings{"enforcement": "256 131072"}})
	}
	for _, m := range p.Members {
		// A new pod can have the address of one that is still listed as terminating.
		if other, twice := w.listed[m.Addr]; !twice || other.Draining {
			w.listed[m.Addr] = m
			if !m.Draining {
				w.staying = append(w.staying, m.Addr)
			}
		}
	}
	slices.SortFunc(w.staying, netip.AddrPort.Compare)
	return w
}

// wantMonitor puts kind and port into the name, because neither can be changed in a monitor that is in use.
func wantMonitor(name string, p Port) []part {
	m := p.Monitor
	if m.Kind == "" && p.Protocol == UDP {
		m.Kind = MonitorICMP
	}
	interval := max(seconds(m.Interval), 1)
	s := settings{"interval": strconv.Itoa(interval), "timeout": strconv.Itoa(3*interval + 1)}
	k := kindMonitorTCP
	switch m.Kind {
	case MonitorNone:
		return nil
	case MonitorICMP:
		return []part{{ref{kindMonitorICMP, name + "_icmp"}, s}}
	case MonitorHTTP:
		k = kindMonitorHTTP
		s["send"], s["recv"] = "GET "+cmp.Or(m.Path, "/")+` HTTP/1.0\r\n\r\n`, "^HTTP/1.[01] [23]"
	}
	name += "_" + string(cmp.Or(m.Kind, MonitorTCP))
	if m.Port != 0 {
		name += strconv.Itoa(int(m.Port))
		s["destination"] = withPort("*", m.Port)
	}
	return []part{{ref{k, name}, s}}
}

// monitorNamed is the reverse of wantMonitor for the end of a name, such as "tcp8080".
func monitorNamed(end string) Monitor {
	kind := strings.TrimRight(end, "0123456789")
	port, _ := strconv.ParseUint(end[len(kind):], 10, 16)
	return Monitor{Kind: MonitorKind(cmp.Or(kind, string(MonitorNone))), Port: uint16(port)}
}

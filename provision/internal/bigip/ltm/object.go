package ltm

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// kind is a collection below tm/ltm.
type kind string

const (
	kindVirtual     kind = "virtual"
	kindPool        kind = "pool"
	kindNode        kind = "node"
	kindMonitorTCP  kind = "monitor/tcp"
	kindMonitorHTTP kind = "monitor/http"
	kindMonitorICMP kind = "monitor/gateway-icmp"
	kindPersistence kind = "persistence/source-addr"
	kindProfileTCP  kind = "profile/tcp"
	kindProfileUDP  kind = "profile/udp"
	kindProfileHTTP kind = "profile/http"
)

// serviceKinds returns the kinds of objects that a Service consists of.
func serviceKinds() []kind {
	return []kind{kindVirtual, kindPool, kindMonitorTCP, kindMonitorHTTP, kindMonitorICMP, kindPersistence, kindProfileTCP, kindProfileUDP, kindProfileHTTP}
}

func (k kind) collection() string { return "tm/ltm/" + string(k) }

func (k kind) noun() string {
	if k == kindVirtual {
		return "virtual server"
	}
	if k == kindPersistence {
		return "persistence profile"
	}
	noun, _, _ := strings.Cut(string(k), "/")
	return noun
}

// ref names an object of the partition.
type ref struct {
	kind kind
	name string
}

// settings are the properties that drover manages, by their names in the API, as comparable texts.
type settings map[string]string

// object is something on the device that has one of the cluster's names. It is replaced, never modified.
type object struct {
	foreign  bool // it lacks the mark
	settings settings
	profiles []profile // of a virtual server
	members  []member  // of a pool
}

// objects is what the device has under the names of one Service.
type objects map[ref]object

// ours returns the objects that bear the mark, in a fixed order.
func (all objects) ours() []ref {
	refs := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(r ref) bool { return all[r].foreign })
	slices.SortFunc(refs, func(a, b ref) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name)) })
	return refs
}

func (all objects) owns(r ref) bool {
	found, ok := all[r]
	return ok && !found.foreign
}

// profile is a profile on a virtual server. A device goes by "name" in what it is sent, and ignores "fullPath".
type profile struct {
	FullPath string `json:"name"`
	Context  string `json:"context"`
	kind     kind   // if the device has said it
}

func (p profile) isHTTP() bool { return p.kind == kindProfileHTTP }

type member struct {
	fullPath    string
	addr        netip.AddrPort
	state       string // up, down, checking, unchecked, user-down
	disabled    bool
	foreign     bool
	connections int // -1: not known
}

func (m member) offline() bool { return m.state == "user-down" }

// closed reports whether the member is kept from new connections by hand rather than by its monitor.
func (m member) closed() bool { return m.disabled || m.offline() }

func (pool object) up(m member) bool {
	return m.state == "up" || m.state == "unchecked" && pool.settings["monitor"] == ""
}

// item is an object of any kind as the API sends it.
type item struct {
	Name, FullPath, Description, Partition string
	Address                                string
	poolItem
	virtualItem
	Destination                    string
	Enforcement                    struct{ MaxHeaderCount, MaxHeaderSize int }
	Send, Recv                     string
	Interval, Timeout, IdleTimeout any // numbers in some kinds, texts in others
}

type poolItem struct {
	Monitor, ServiceDownAction string
	ReselectTries              int
	MembersReference           struct{ Items []memberItem }
}

type virtualItem struct {
	Source, IPProtocol, Pool        string
	TranslateAddress, TranslatePort string
	Disabled                        bool
	SourceAddressTranslation        struct{ Type string }
	Persist                         []struct{ Name, Partition string }
	ProfilesReference               struct{ Items []profileItem }
}

type profileItem struct {
	FullPath, Context string
	NameReference     struct{ Link string } // to the profile in the collection of its kind; since version 12
}

type memberItem struct{ FullPath, Address, Description, Session, State string }

func (m memberItem) member(mark string) member {
	_, port := cutPort(m.FullPath)
	return member{
		fullPath: m.FullPath, addr: netip.AddrPortFrom(address(m.Address), port), state: m.State,
		disabled: m.Session == "user-disabled", foreign: m.Description != mark, connections: -1,
	}
}

func (it item) object(k kind, mark string) object {
	o := object{foreign: it.Description != mark}
	switch k {
	case kindVirtual:
		var persist []string
		for _, p := range it.Persist {
			persist = append(persist, "/"+p.Partition+"/"+p.Name)
		}
		for _, p := range it.ProfilesReference.Items {
			_, below, _ := strings.Cut(p.NameReference.Link, "/tm/ltm/")
			of, _, _ := strings.Cut(below, "/~")
			o.profiles = append(o.profiles, profile{p.FullPath, p.Context, kind(of)})
		}
		o.settings = settings{
			"destination": it.Destination, "ipProtocol": it.IPProtocol, "pool": it.Pool,
			"source":           strings.NewReplacer("%0/", "/", "any6", "::").Replace(it.Source),
			"translateAddress": it.TranslateAddress, "translatePort": it.TranslatePort, "enabled": strconv.FormatBool(!it.Disabled),
			"sourceAddressTranslation": it.SourceAddressTranslation.Type, "persist": strings.Join(persist, " "),
		}
	case kindPool:
		o.settings = settings{
			"monitor":           strings.TrimSpace(it.Monitor), // some versions end it with a blank
			"serviceDownAction": it.ServiceDownAction, "reselectTries": strconv.Itoa(it.ReselectTries),
		}
		if o.settings["monitor"] == "none" {
			o.settings["monitor"] = ""
		}
		for _, m := range it.MembersReference.Items {
			o.members = append(o.members, m.member(mark))
		}
	case kindPersistence:
		o.settings = settings{"timeout": scalar(it.Timeout)}
	case kindProfileTCP, kindProfileUDP:
		o.settings = settings{"idleTimeout": scalar(it.IdleTimeout)}
	case kindProfileHTTP:
		o.settings = settings{"enforcement": fmt.Sprint(it.Enforcement.MaxHeaderCount, it.Enforcement.MaxHeaderSize)}
	default:
		o.settings = settings{
			"interval": scalar(it.Interval), "timeout": scalar(it.Timeout), "destination": it.Destination,
			"send": strings.ReplaceAll(it.Send, `\?`, "?"), "recv": it.Recv, // not seen on a device: that it escapes "?"
		}
	}
	return o
}

func scalar(value any) string {
	if number, ok := value.(float64); ok {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}

// body returns settings in the shapes that the API takes.
func (s settings) body(k kind) map[string]any {
	body := map[string]any{}
	for name, text := range s {
		switch {
		case name == "enabled":
			body[name] = true
		case name == "monitor":
			body[name] = cmp.Or(text, "none")
		case name == "sourceAddressTranslation":
			body[name] = map[string]string{"type": text}
		case name == "enforcement":
			var count, size int
			_, _ = fmt.Sscan(text, &count, &size) // it is drover's own text
			body[name] = map[string]int{"maxHeaderCount": count, "maxHeaderSize": size}
		case name == "persist":
			list := []map[string]string{}
			if partition, profile, ok := strings.Cut(strings.TrimPrefix(text, "/"), "/"); ok {
				list = append(list, map[string]string{"name": profile, "partition": partition, "tmDefault": "yes"})
			}
			body[name] = list
		case name == "reselectTries", name == "interval", name == "timeout" && k != kindPersistence, name == "idleTimeout" && k == kindProfileTCP:
			body[name], _ = strconv.Atoi(text)
		default:
			body[name] = text
		}
	}
	return body
}

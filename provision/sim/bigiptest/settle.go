package bigiptest

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"strconv"
	"strings"
)

func settlePartition(e edit, o *object, _ props) error {
	if folder := (key{folders, "/" + o.path}); e.get(folder) == nil {
		k := e.kinds[folders]
		e.set(folder, &object{kind: k, path: folder.path, props: k.defaults})
	}
	return nil
}

// settleDerived copies the parent's values when an object is created. Later changes of the parent
// do not reach it, unlike on a device.
func settleDerived(e edit, o *object, given props) error {
	if o.builtin {
		return nil
	}
	parent, err := e.use(o, o.kind.space, o.kind.label, cmp.Or(o.text("defaultsFrom"), o.kind.builtin[0]))
	if err != nil {
		return err
	}
	if parent.kind.path != o.kind.path || parent.path == o.path {
		return invalidValue("defaultsFrom", parent.path)
	}
	if e.get(o.key()) == nil {
		for name, v := range parent.props {
			if given[name] == nil && name != "description" {
				o.props[name] = v
			}
		}
	}
	o.props["defaultsFrom"] = parent.path
	return nil
}

func settleMonitor(e edit, o *object, given props) error {
	if err := settleDerived(e, o, given); err != nil {
		return err
	}
	if send := o.text("send"); send != "" { // Unverified: a question mark reads as tmsh escapes it.
		o.props["send"] = strings.NewReplacer(`\?`, `\?`, "?", `\?`).Replace(send)
	}
	if _, _, ok := splitPort(o.text("destination")); !ok && o.kind.last() != "icmp" {
		return invalidValue("destination", o.props["destination"])
	}
	if o.number("interval") >= o.number("timeout") { // Unverified: the text. F5's Ansible modules refuse it too.
		return invalid("01070085:3: Monitor %s must have an interval that is less than its timeout.", o.path)
	}
	if old := e.get(o.key()); old != nil && old.text("destination") != o.text("destination") && len(e.usedBy[o.key()]) > 0 {
		return invalid("01070082:3: Cannot modify the destination address of monitor %s.", o.path) // Unverified.
	}
	return nil
}

// settleAddress serves nodes and virtual addresses: of each, a device has one for an IP address,
// whatever its name and partition.
func settleAddress(e edit, o *object, _ props) error {
	address := cmp.Or(o.text("address"), path.Base(o.path))
	ip, ok := parseAddress(address)
	if !ok {
		return invalidValue("address", address)
	}
	o.props["address"] = address
	if o.kind.path == virtualAddresses && o.props["mask"] == nil {
		o.props["mask"] = hostMask(ip)
	}
	_, domain, _ := strings.Cut(address, "%")
	o.claim = fmt.Sprint(o.kind.path, ip, "%", cmp.Or(domain, "0"))
	if other := e.claims[o.claim]; other != nil && other.path != o.path {
		return invalid("0107176c:3: Invalid %s, the IP address %s already exists.", o.kind.label, address)
	}
	return nil
}

func settleNode(e edit, o *object, given props) error {
	if err := settleAddress(e, o, given); err != nil {
		return err
	}
	return settleMonitorRule(e, o)
}

func settlePool(e edit, o *object, given props) error {
	delete(o.props, "members")
	if err := settleMonitorRule(e, o); err != nil || given["members"] == nil {
		return err
	}
	// The list is complete. Unverified: whether members that stay keep their state. Here they do not.
	for _, m := range e.list(members + o.path) {
		e.set(m.key(), nil)
	}
	for _, m := range entries(given["members"]) {
		m = maps.Clone(m)
		m["name"] = fullPath(m, partitionOf(o.path))
		if _, err := e.create(e.kinds[members], o.path, m); err != nil {
			return err
		}
	}
	return nil
}

// settleMember creates the member's node if there is none.
func settleMember(e edit, o *object, _ props) error {
	name, _, ok := splitPort(o.path)
	if !ok {
		return invalid("01070587:7: The pool member (%s) must specify a service port.", o.path) // Unverified: the text.
	}
	if e.get(key{nodes, name}) == nil {
		if _, isIP := parseAddress(path.Base(name)); !isIP && o.props["address"] == nil {
			return invalid("01020036:3: The requested node (%s) was not found.", name)
		}
		if _, err := e.create(e.kinds[nodes], "", props{"name": name, "address": o.props["address"]}); err != nil {
			return err
		}
	}
	node, err := e.use(o, nodes, "node", name)
	if err != nil {
		return err
	}
	if a := o.text("address"); a != "" && a != node.text("address") { // Unverified: the text.
		return invalid("01070734:3: Configuration error: node %s has the address %s, not %s.", name, node.text("address"), a)
	}
	o.props["address"] = node.props["address"]
	return settleMonitorRule(e, o)
}

func settleMonitorRule(e edit, o *object) error {
	rule := strings.TrimSpace(o.text("monitor"))
	if rule == "default" {
		o.props["monitor"] = rule
		return nil
	}
	names, least := parseMonitorRule(rule)
	if len(names) == 0 {
		delete(o.props, "monitor")
		return nil
	}
	for i, name := range names {
		m, err := e.use(o, monitors, "monitor", name)
		if err != nil {
			return err
		}
		if m.kind.last() == "icmp" && o.kind.path != nodes { // Unverified: the text.
			return invalid("01070622:3: The monitor %s has a wildcard destination service and cannot be associated with a pool.", m.path)
		}
		names[i] = m.path
	}
	o.props["monitor"] = strings.Join(names, " and ")
	if strings.HasPrefix(rule, "min ") {
		o.props["monitor"] = fmt.Sprintf("min %d of { %s }", least, strings.Join(names, " "))
	}
	return nil
}

// parseMonitorRule reads "a and b" and "min 1 of { a b }", with or without the braces. It returns the
// monitors and how many must succeed.
func parseMonitorRule(rule string) (names []string, least int) {
	words := strings.Fields(rule)
	if len(words) > 3 && words[0] == "min" {
		least, _ = strconv.Atoi(words[1])
		words = words[3:]
	}
	for _, w := range words {
		if w = strings.Trim(w, "{}"); w != "" && w != "and" && w != "none" {
			names = append(names, w)
		}
	}
	return names, cmp.Or(least, len(names))
}

func settleDataGroup(_ edit, o *object, _ props) error {
	if o.props["type"] == nil {
		return badRequest("the type of the data group must be specified") // Unverified: the text.
	}
	if o.props["records"] == nil {
		return nil
	}
	records := sortedByName(entries(o.props["records"]), props{"data": ""})
	for _, r := range records {
		if len(text(r["data"])) > 65520 {
			return invalid("01070712:3: Max string size exceeded during update of attribute:value, max:65520")
		}
		if name := text(r["name"]); o.text("type") == "ip" {
			if ip, ok := parseAddress(name); ok {
				r["name"] = fmt.Sprintf("%s/%d", name, ip.BitLen())
			} else if _, ok := parsePrefix(name); !ok {
				return invalidValue("name", name)
			}
		}
	}
	o.props["records"] = sortedByName(records, props{})
	return nil
}

// splitPort splits "/P/10.0.0.1:80", "/P/name:80" and "/P/fd00::1.80". Any port is 0.
func splitPort(s string) (name string, port uint16, ok bool) {
	separator := ":"
	if strings.Count(s, ":") != 1 {
		separator = "."
	}
	i := strings.LastIndex(s, separator)
	if i < 0 || separator == "." && !strings.Contains(s, ":") && !strings.Contains(s, "any6.") {
		return "", 0, false
	}
	if s[i+1:] == "any" || s[i+1:] == "*" {
		return s[:i], 0, true
	}
	n, err := strconv.ParseUint(s[i+1:], 10, 16)
	return s[:i], uint16(n), err == nil
}

// parseAddress reads an IP address and drops its route domain.
func parseAddress(s string) (netip.Addr, bool) {
	switch s, _, _ = strings.Cut(s, "%"); s {
	case "any":
		return netip.IPv4Unspecified(), true
	case "any6":
		return netip.IPv6Unspecified(), true
	}
	ip, err := netip.ParseAddr(s)
	return ip, err == nil
}

// parsePrefix reads "10.0.0.0%2/8" and drops its route domain.
func parsePrefix(s string) (netip.Prefix, bool) {
	address, bits, _ := strings.Cut(s, "/")
	ip, _ := parseAddress(address)
	p, err := netip.ParsePrefix(ip.String() + "/" + bits)
	return p, err == nil
}

func hostMask(ip netip.Addr) string {
	switch {
	case ip.IsUnspecified() && ip.Is4():
		return "any"
	case ip.IsUnspecified():
		return "any6"
	case ip.Is4():
		return "255.255.255.255"
	}
	return "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"
}

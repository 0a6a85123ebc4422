package bigiptest

import (
	"cmp"
	"fmt"
	"path"
	"strings"
)

func settleVirtual(e edit, o *object, given props) error {
	either(o, given, "enabled", "disabled")
	either(o, given, "vlansDisabled", "vlansEnabled")
	switch protocol := o.text("ipProtocol"); protocol {
	case "6", "17", "132":
		o.props["ipProtocol"] = map[string]string{"6": "tcp", "17": "udp", "132": "sctp"}[protocol]
	case "tcp", "udp", "sctp", "any":
	default:
		return invalidValue("ipProtocol", protocol)
	}
	if err := settleDestination(e, o, given); err != nil {
		return err
	}
	if err := settleProfiles(e, o); err != nil {
		return err
	}
	if err := settleTranslation(e, o); err != nil {
		return err
	}
	return settleReferences(e, o)
}

// either leaves one of two opposite flags, of which the first is the default.
func either(o *object, given props, first, second string) {
	if given[first] == true || given[second] == false {
		delete(o.props, second)
		o.props[first] = true
	}
	if given[second] == true || given[first] == false {
		delete(o.props, first)
		o.props[second] = true
	}
}

// settleDestination creates the virtual address if there is none.
func settleDestination(e edit, o *object, given props) error {
	name, port, ok := splitPort(o.text("destination"))
	if !ok {
		return invalidValue("destination", o.props["destination"])
	}
	name = fullPath(props{"name": name}, partitionOf(o.path))
	if e.get(key{virtualAddresses, name}) == nil {
		if _, err := e.create(e.kinds[virtualAddresses], "", props{"name": name}); err != nil {
			return err
		}
	}
	address, err := e.use(o, virtualAddresses, "virtual address", name)
	if err != nil {
		return err
	}
	ip, _ := parseAddress(address.text("address"))
	format, everywhere := "%s:%d", "0.0.0.0/0"
	if ip.Is6() {
		everywhere = "::/0"
	}
	if strings.Contains(name, ":") {
		format = "%s.%d"
	}
	o.props["destination"] = fmt.Sprintf(format, name, port)
	if strings.Contains(name, ":") && port == 0 {
		o.props["destination"] = name + ".any"
	}
	o.props["mask"] = cmp.Or(o.text("mask"), hostMask(ip))
	o.props["source"] = cmp.Or(o.text("source"), everywhere)
	source, ok := parsePrefix(o.text("source"))
	if !ok || source.Addr().Is4() != ip.Is4() {
		return invalidValue("source", o.props["source"])
	}
	if e.get(o.key()) == nil { // the device guesses what a wildcard is for
		if port == 0 && given["translatePort"] == nil {
			o.props["translatePort"] = "disabled"
		}
		if ip.IsUnspecified() && given["translateAddress"] == nil {
			o.props["translateAddress"] = "disabled"
		}
	}
	o.claim = fmt.Sprintln(address.claim, port, source.Masked(), o.props["ipProtocol"], o.props["vlansEnabled"], o.props["vlans"])
	if other := e.claims[o.claim]; other != nil && other.path != o.path {
		return invalid("01070333:3: Virtual Server %s illegally shares destination address, source address, service port, "+
			"ip-protocol, and vlan with Virtual Server %s.", o.path, other.path)
	}
	return nil
}

// reference returns what an entry of a list names: a full path, or a bare name.
func reference(entry props) string {
	if entry["partition"] != nil {
		return fullPath(entry, "")
	}
	return text(entry["name"]) // a device ignores "fullPath"
}

func settleProfiles(e edit, o *object) error {
	var attached []props
	has := map[string]bool{}
	attach := func(name, context string) error {
		p, err := e.use(o, profiles, "profile", name)
		for _, side := range []string{"clientside", "serverside"} {
			if err != nil || !hasWord("http tcp udp", p.kind.last()) || context != side && cmp.Or(context, "all") != "all" {
				continue
			}
			if has[p.kind.last()+side] {
				err = invalid("01070097:3: Virtual server %s lists duplicate profiles.", o.path)
			}
			has[p.kind.last()+side] = true
		}
		if err == nil {
			has[p.kind.last()] = true
			side := map[string]string{"client-ssl": "clientside", "server-ssl": "serverside"}[p.kind.last()]
			attached = append(attached, props{"name": p.path, "context": cmp.Or(side, context, "all")})
		}
		return err
	}
	for _, entry := range entries(o.props["profiles"]) {
		if entry["name"] == nil { // Unverified for profiles: the text is that for other lists.
			return badRequest("one or more configuration identifiers must be provided")
		}
		if err := attach(reference(entry), text(entry["context"])); err != nil {
			return err
		}
	}
	protocol := o.text("ipProtocol")
	if !has["fastl4"] && !has["fasthttp"] && !has["tcp"] && !has["udp"] {
		missing := "/Common/fastL4"
		if len(attached) > 0 && (protocol == "tcp" || protocol == "udp") {
			missing = "/Common/" + protocol
		}
		if err := attach(missing, ""); err != nil {
			return err
		}
	}
	switch {
	case has["fastl4"] && len(attached) > 1:
		return invalid("01070095:3: Virtual server %s lists incompatible profiles.", o.path)
	case (has["tcp"] || has["http"]) && protocol != "tcp", has["udp"] && protocol != "udp": // Unverified: the text.
		return invalid("01070096:3: Virtual server %s lists profiles incompatible with its protocol.", o.path)
	case has["websocket"] && !has["http"]:
		return invalid("01070734:3: Required profile profile_http not present")
	}
	o.props["profiles"] = sortedByName(attached, props{})
	return nil
}

func settleTranslation(e edit, o *object) error {
	given := o.props["sourceAddressTranslation"].(props)
	translation := props{"type": given["type"]}
	switch text(given["type"]) {
	case "none", "automap":
	case "snat":
		pool, err := e.use(o, snatPools, "snatpool", text(given["pool"]))
		if err != nil {
			return err
		}
		translation["pool"] = pool.path
	default:
		return invalidValue("type", given["type"])
	}
	o.props["sourceAddressTranslation"] = translation
	return nil
}

func settleReferences(e edit, o *object) error {
	for _, r := range []struct{ property, space, label string }{
		{"pool", pools, "pool"}, {"rules", rules, "rule"},
		{"persist", persistence, "profile"}, {"fallbackPersistence", persistence, "profile"},
	} {
		var list []any
		for _, entry := range entries(o.props[r.property]) {
			used, err := e.use(o, r.space, r.label, reference(entry))
			if err != nil {
				return err
			}
			switch r.property {
			case "rules":
				list = append(list, used.path)
			case "persist":
				list = append(list, props{"name": path.Base(used.path), "partition": path.Dir(used.path)[1:], "tmDefault": "yes"})
			default:
				o.props[r.property] = used.path
			}
		}
		if list != nil {
			o.props[r.property] = list
		}
	}
	return nil
}

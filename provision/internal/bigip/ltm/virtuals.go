package ltm

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

func (o object) source() netip.Prefix {
	source, _ := netip.ParsePrefix(o.settings["source"])
	return source
}

// virtualsOf returns the cluster's virtual servers for the port with the given pool.
func (all objects) virtualsOf(pool string) []ref {
	return slices.DeleteFunc(all.ours(), func(r ref) bool {
		return r.kind != kindVirtual || r.name != pool && !strings.HasPrefix(r.name, pool+"_")
	})
}

// assign gives each wanted source one of the virtual servers that exist, as far as they reach: the
// one with that source, else one that overlaps it, else any. So a range changes with one write, and
// clients that are in both the old and the new range notice nothing.
func (s situation) assign(port wantedPort) map[netip.Prefix]ref {
	assigned, spare := map[netip.Prefix]ref{}, s.have.virtualsOf(port.pool.ref.name)
	for _, fits := range []func(have, want netip.Prefix) bool{
		func(have, want netip.Prefix) bool { return have == want },
		netip.Prefix.Overlaps,
		func(_, _ netip.Prefix) bool { return true },
	} {
		for _, source := range s.want.sources {
			if _, done := assigned[source]; done {
				continue
			}
			if i := slices.IndexFunc(spare, func(r ref) bool { return fits(s.have[r].source(), source) }); i >= 0 {
				assigned[source] = spare[i]
				spare = slices.Delete(spare, i, i+1)
			}
		}
	}
	return assigned
}

// virtuals plans the virtual servers of a port, and adds those that stay to kept. Clients that are
// no longer wanted are shut out before anything else is written, whatever else fails.
func (p *steps) virtuals(s situation, port wantedPort, kept map[ref]bool) {
	assigned := s.assign(port)
	needs, available := s.available(append([]part{port.pool}, port.profiles...))
	atAddress := slices.ContainsFunc(s.have.ours(), func(r ref) bool {
		return r.kind == kindVirtual && destinationAddress(s.have[r].settings["destination"]) == s.want.address
	})
	if s.taken && !atAddress {
		available = false
		p.problems = append(p.problems, fmt.Errorf("others use the address %s on the BIG-IP: give the Service another", s.want.address))
	}
	for _, source := range s.want.sources {
		want := part{settings: maps.Clone(port.virtual)}
		if want.settings["source"] = source.String(); s.want.kept[source] {
			want.settings["sourceAddressTranslation"] = "none"
		}
		var exists bool
		if want.ref, exists = assigned[source]; !exists {
			want.ref = s.freeName(port, kept)
		}
		kept[want.ref] = true
		have := s.have[want.ref]
		switch {
		case have.foreign:
			p.inTheWay(s, want.ref)
		case exists && have.source() != source:
			w := s.patch(want.ref, map[string]any{"source": source.String()}, nil)
			p.restrict = append(p.restrict, w)
			kept[want.ref] = !s.failed[w.text] || Within(have.source(), s.want.sources)
		case !available:
		case !exists:
			w := s.creation(want, needs)
			w.body["profiles"] = s.profiles(object{}, port)
			p.build = append(p.build, w)
		default:
			body := s.differences(want)
			after := object{profiles: s.profiles(have, port)}
			if len(have.profiles) != len(after.profiles) || slices.ContainsFunc(after.profiles, func(p profile) bool { return !have.hasProfile(p.FullPath) }) {
				body["profiles"] = after.profiles
			}
			if len(body) > 0 {
				p.build = append(p.build, s.patch(want.ref, body, needs))
			}
		}
	}
}

// freeName returns the first name for a virtual server of the port that the cluster does not use.
func (s situation) freeName(port wantedPort, kept map[ref]bool) ref {
	r := ref{kindVirtual, port.pool.ref.name}
	for n := 2; kept[r] || s.have.owns(r); n++ {
		r.name = fmt.Sprintf("%s_%d", port.pool.ref.name, n)
	}
	return r
}

// profiles exchanges the cluster's profiles, and keeps those that others have attached, which may protect the Service.
// A virtual server can have only one profile of a kind for each side: one of others takes the place of the cluster's.
func (s situation) profiles(have object, port wantedPort) []profile {
	others := slices.DeleteFunc(slices.Clone(have.profiles), func(p profile) bool {
		return slices.Contains([]string{"/Common/tcp", "/Common/udp", "/Common/fastL4"}, p.FullPath) ||
			strings.HasPrefix(p.FullPath, s.owner.fullPath(s.owner.prefix))
	})
	if port.isHTTP && !slices.ContainsFunc(others, profile.isHTTP) {
		others = append(others, profile{FullPath: port.http, Context: "all"})
	}
	if slices.ContainsFunc(others, func(p profile) bool { return p.kind == kind("profile/"+port.virtual["ipProtocol"]) }) {
		// The stock profile may serve the other side.
		return append(others, slices.DeleteFunc(slices.Clone(have.profiles), func(p profile) bool { return p.FullPath != port.profile || p.Context == "all" })...)
	}
	return append(others, profile{FullPath: port.profile, Context: "all"})
}

// exists reports whether all wanted virtual servers are there, at their address and with their pool.
func (s situation) exists() bool {
	for _, port := range s.want.ports {
		assigned := s.assign(port)
		for _, source := range s.want.sources {
			have := s.have[assigned[source]]
			if have.source() != source || !s.have.owns(port.pool.ref) ||
				have.settings["destination"] != port.virtual["destination"] || have.settings["pool"] != port.virtual["pool"] {
				return false
			}
		}
	}
	return len(s.want.sources) > 0
}

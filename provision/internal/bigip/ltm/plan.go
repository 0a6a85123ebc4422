package ltm

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// write is one request that changes the device.
type write struct {
	text    string // in plain words, and different for different writes
	method  string
	ref     ref // the object, or the pool of the member
	body    map[string]any
	member  netip.AddrPort   // valid if the write concerns one member
	path    string           // full path of that member, if it exists
	members []netip.AddrPort // those that a new pool begins with
	needs   []ref            // objects that the body refers to
	drain   bool             // a step of a member's way out
}

// situation is all that plan decides by.
type situation struct {
	owner   owner
	have    objects
	want    wanted
	options Options
	now     time.Time
	timers  timers
	taken   bool            // others use the wanted address
	failed  map[string]bool // the texts of the writes that were refused
}

// steps is a plan: the writes that can be made now, by urgency, and what stands in the way of others.
type steps struct {
	restrict, join, disable, build, remove []write
	problems                               []error
	warnings                               []string
}

// plan compares what the device has with what is wanted. Make the first write, and plan again.
func plan(s situation) steps {
	var p steps
	kept := map[ref]bool{}
	for _, port := range s.want.ports {
		for _, part := range slices.Concat(port.monitor, port.profiles) {
			kept[part.ref] = true
			p.ensure(s, part, nil, nil)
		}
		kept[port.pool.ref] = true
		p.ensure(s, port.pool, port.monitor, port.staying)
		if s.have.owns(port.pool.ref) {
			p.members(s, port)
		}
		p.virtuals(s, port, kept)
	}
	if len(s.want.ports) > 0 && len(s.want.sources) == 0 {
		p.problems = append(p.problems, fmt.Errorf("no source range is of the IP family of %s, so no client gets through: add one", s.want.address))
	}
	for _, r := range s.have.ours() {
		switch {
		case kept[r]:
		case r.kind == kindVirtual:
			p.restrict = append(p.restrict, s.deletion(r))
		case !s.referredTo(r):
			p.remove = append(p.remove, s.deletion(r))
		}
	}
	return p
}

// next returns the most urgent write that has not failed.
func (p steps) next(failed map[string]bool) (write, bool) {
	for _, writes := range [][]write{p.restrict, p.join, p.disable, p.build, p.remove} {
		for _, w := range writes {
			if !failed[w.text] {
				return w, true
			}
		}
	}
	return write{}, false
}

func (s situation) describe(r ref) string { return r.kind.noun() + " " + s.owner.fullPath(r.name) }

func (s situation) deletion(r ref) write {
	return write{text: "delete " + s.describe(r), method: http.MethodDelete, ref: r}
}

func (s situation) creation(p part, needs []ref) write {
	body := p.settings.body(p.ref.kind)
	if p.settings["monitor"] == "" {
		delete(body, "monitor")
	}
	if p.settings["persist"] == "" {
		delete(body, "persist")
	}
	if _, parent, ok := strings.Cut(string(p.ref.kind), "/"); ok {
		body["defaultsFrom"] = "/Common/" + strings.ReplaceAll(parent, "-", "_")
	}
	body["name"], body["partition"], body["description"] = p.ref.name, s.owner.partition, s.owner.mark(s.want.key)
	return write{text: "create " + s.describe(p.ref), method: http.MethodPost, ref: p.ref, body: body, needs: needs}
}

// differences returns the body of a PATCH, which is empty if the object is as wanted.
func (s situation) differences(p part) map[string]any {
	differing := maps.Clone(p.settings)
	maps.DeleteFunc(differing, func(name, text string) bool { return s.have[p.ref].settings[name] == text })
	return differing.body(p.ref.kind)
}

func (s situation) patch(r ref, body map[string]any, needs []ref) write {
	text := "set " + strings.Join(slices.Sorted(maps.Keys(body)), ", ") + " of " + s.describe(r)
	return write{text: text, method: http.MethodPatch, ref: r, body: body, needs: needs}
}

// available returns the names of parts, and whether all of them exist and are the cluster's.
func (s situation) available(parts []part) ([]ref, bool) {
	var refs []ref
	for _, p := range parts {
		if !s.have.owns(p.ref) {
			return nil, false
		}
		refs = append(refs, p.ref)
	}
	return refs, true
}

// referredTo reports whether another object of the Service still uses r.
func (s situation) referredTo(r ref) bool {
	path := s.owner.fullPath(r.name)
	for _, o := range s.have {
		uses := strings.Fields(o.settings["pool"] + " " + o.settings["monitor"] + " " + o.settings["persist"])
		if !o.foreign && (slices.Contains(uses, path) || o.hasProfile(path)) {
			return true
		}
	}
	return false
}

func (o object) hasProfile(fullPath string) bool {
	return slices.ContainsFunc(o.profiles, func(p profile) bool { return p.FullPath == fullPath })
}

func (p *steps) inTheWay(s situation, r ref) {
	p.problems = append(p.problems, fmt.Errorf("%s is left as it is, because its description is not %q: delete it, or give it that description",
		s.describe(r), s.owner.mark(s.want.key)))
}

// ensure plans a monitor, a profile or a pool. Only a new pool is given its members at once: a list
// that is written to one that exists replaces them all.
func (p *steps) ensure(s situation, want part, uses []part, members []netip.AddrPort) {
	have, exists := s.have[want.ref]
	needs, available := s.available(uses)
	switch {
	case have.foreign:
		p.inTheWay(s, want.ref)
	case !available:
	case !exists:
		bare := s.creation(want, needs)
		if len(members) > 0 {
			full := bare
			full.text, full.members = bare.text+" with its members", members
			p.build = append(p.build, full)
		}
		p.build = append(p.build, bare) // one member that the device refuses must not keep the others out
	default:
		if body := s.differences(want); len(body) > 0 {
			p.build = append(p.build, s.patch(want.ref, body, needs))
		}
	}
}

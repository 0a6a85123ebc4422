package bigiptest

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// props is a JSON object.
type props = map[string]any

// key names an object. Kinds whose names must differ, such as all monitors, share a space; the
// members of each pool have one of their own.
type key struct{ space, path string }

func memberKey(pool, member string) key { return key{members + pool, member} }

// object is never changed once it is stored: snapshots and replies share it.
type object struct {
	kind       *kind
	path       string // "/partition/folder/name"; of a partition, its name
	pool       string // of a member
	props      props
	generation int
	builtin    bool
	uses       []key  // what cannot be deleted while this exists
	claim      string // what only one object can have, such as a node's address
}

func (o *object) key() key { return key{o.kind.space + o.pool, o.path} }

func partitionOf(path string) string {
	p, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return p
}

// store is a configuration. Changes are tentative until commit or rollback.
type store struct {
	kinds      map[string]*kind // by path
	objects    map[string]map[string]*object
	usedBy     map[key]map[key]bool
	claims     map[string]*object
	health     map[key]bool
	undo       []change
	generation int
}

type change struct {
	key           key
	before, after *object
}

func newStore() *store {
	s := &store{kinds: kinds()}
	var builtin snapshot
	for _, k := range s.kinds {
		for _, path := range k.builtin {
			builtin = append(builtin, &object{kind: k, path: path, props: k.defaults, builtin: true})
		}
	}
	s.load(builtin)
	return s
}

func (s *store) get(k key) *object { return s.objects[k.space][k.path] }

// list returns the objects of a space, sorted by path.
func (s *store) list(space string) []*object {
	return slices.SortedFunc(maps.Values(s.objects[space]), func(a, b *object) int { return cmp.Compare(a.path, b.path) })
}

// user returns the first of the objects that use k, or nil.
func (s *store) user(k key) *object {
	var first key
	for u := range s.usedBy[k] {
		if first.path == "" || cmp.Or(cmp.Compare(u.space, first.space), cmp.Compare(u.path, first.path)) < 0 {
			first = u
		}
	}
	return s.get(first)
}

// set stores o under k, or deletes what is there if o is nil.
func (s *store) set(k key, o *object) {
	if s.generation++; o != nil {
		o.generation = s.generation
	}
	s.undo = append(s.undo, change{k, s.get(k), o})
	s.index(k, o)
}

func (s *store) index(k key, o *object) {
	if old := s.get(k); old != nil {
		for _, used := range old.uses {
			if delete(s.usedBy[used], k); len(s.usedBy[used]) == 0 {
				delete(s.usedBy, used)
			}
		}
		if s.claims[old.claim] == old {
			delete(s.claims, old.claim)
		}
		if delete(s.objects[k.space], k.path); len(s.objects[k.space]) == 0 {
			delete(s.objects, k.space)
		}
	}
	if o == nil {
		return
	}
	if s.objects[k.space] == nil {
		s.objects[k.space] = map[string]*object{}
	}
	s.objects[k.space][k.path] = o
	for _, used := range o.uses {
		if s.usedBy[used] == nil {
			s.usedBy[used] = map[key]bool{}
		}
		s.usedBy[used][k] = true
	}
	if o.claim != "" {
		s.claims[o.claim] = o
	}
}

// commit returns the changes that it made final.
func (s *store) commit() []change {
	changes := s.undo
	s.undo = nil
	for _, c := range changes {
		if c.after == nil {
			delete(s.health, c.key)
		}
	}
	return changes
}

func (s *store) rollback() {
	for _, c := range slices.Backward(s.undo) {
		s.index(c.key, c.before)
	}
	s.undo = nil
}

type snapshot []*object

func (s *store) snapshot() snapshot {
	var all snapshot
	for _, space := range s.objects {
		all = slices.AppendSeq(all, maps.Values(space))
	}
	return all
}

// load replaces the configuration, as at a boot.
func (s *store) load(all snapshot) {
	s.objects, s.usedBy = map[string]map[string]*object{}, map[key]map[key]bool{}
	s.claims, s.health, s.generation = map[string]*object{}, map[key]bool{}, 1
	for _, o := range all {
		loaded := *o
		loaded.generation = 1
		s.index(o.key(), &loaded)
	}
}

// copyFrom makes one object as it is in another store.
func (s *store) copyFrom(from *store, k key) {
	switch have, want := s.get(k), from.get(k); {
	case want == nil && have != nil:
		s.set(k, nil)
	case want != nil && (have == nil || !reflect.DeepEqual(have.props, want.props)):
		copied := *want
		copied.kind = s.kinds[want.kind.path]
		s.set(k, &copied)
	}
}

package components

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
)

// progressEvery is the minimum interval between progress events.
const progressEvery = 20 * time.Second

// builder builds or downloads component sets. A set is the release files and images that one recipe
// produces, and is cached as a unit. The recipes are sorted with dependencies first.
type builder struct {
	cache   Cache
	recipes []recipe
	options Options
	goTool  gotool.Toolchain
}

// planned is a set with its place in the cache.
type planned struct {
	recipe   recipe
	key      string // hash of the recipe's inputs
	dir      string
	download bool    // whether this is the downloaded copy
	wanted   bool    // false if it is only a dependency
	record   *record // the manifest of the cached set; nil if the set is not cached
}

// onlyToBuild reports whether the set is only a dependency of builds, with nothing to download.
func (p planned) onlyToBuild() bool { return len(p.recipe.releases)+len(p.recipe.images) == 0 }

// build builds the missing sets one at a time, because the compiler already uses all CPUs.
func (b builder) build(ctx context.Context) (Set, error) {
	if b.options.Download == nil {
		var err error
		if b.goTool, err = gotool.Find(ctx); err != nil {
			return Set{}, err
		}
	}
	sets, err := b.plan()
	if err != nil {
		return Set{}, err
	}
	if err := b.preflight(sets); err != nil {
		return Set{}, err
	}
	var out Set
	dirs := map[string]string{} // the directory of each finished set, for the sets that depend on it
	for _, p := range sets {
		if p.record == nil {
			if p.record, err = b.make(ctx, p, dirs); err != nil {
				return Set{}, err
			}
		} else if p.wanted {
			b.emit(Event{Kind: Cached, Set: p.recipe.name, Version: p.recipe.version})
		}
		dirs[p.recipe.name] = p.dir
		if p.wanted {
			out.Artifacts = append(out.Artifacts, p.record.Artifacts...)
			out.Images = append(out.Images, p.record.Images...)
		}
	}
	return out, nil
}

// plan returns the requested sets, and the dependencies of those that are not cached.
func (b builder) plan() ([]planned, error) {
	all, err := b.lookUp(b.options.Download != nil)
	if err != nil {
		return nil, err
	}
	return b.choose(all)
}

// lookUp returns the place of every set in the cache, and what is there: its downloaded or its compiled copy.
func (b builder) lookUp(download bool) ([]planned, error) {
	all := make([]planned, 0, len(b.recipes))
	keys := map[string]string{}
	for _, r := range b.recipes {
		var needs []string
		for _, n := range r.needs {
			needs = append(needs, keys[n])
		}
		key, err := r.key(b.goTool.Version, needs, download)
		if err != nil {
			return nil, err
		}
		keys[r.name] = key
		p := planned{recipe: r, key: key, dir: b.cache.setDir(r.name, key), download: download}
		if p.record, err = load(p.dir); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// choose drops the sets that are neither requested nor needed to compile a requested one. Without Options.Only, all
// sets are requested except the optional ones.
func (b builder) choose(all []planned) ([]planned, error) {
	wanted := map[string]bool{}
	for _, name := range b.options.Only {
		wanted[name] = true
	}
	required := map[string]bool{}
	// Go backwards, so that a set marks its dependencies as required before they are visited.
	for i := len(all) - 1; i >= 0; i-- {
		p := &all[i]
		p.wanted = len(b.options.Only) == 0 && !p.recipe.optional || wanted[p.recipe.name] || slices.Contains(b.options.Also, p.recipe.name)
		delete(wanted, p.recipe.name) // the names that remain are unknown
		required[p.recipe.name] = required[p.recipe.name] || p.wanted
		if required[p.recipe.name] && p.record == nil && b.options.Download == nil {
			for _, n := range p.recipe.needs {
				required[n] = true
			}
		}
	}
	var unknown []error
	for _, name := range b.options.Only { // in the order they were asked for
		if wanted[name] {
			unknown = append(unknown, fmt.Errorf("%w %q: there are %s", ErrUnknownSet, name, strings.Join(b.names(), ", ")))
		}
	}
	var sets []planned
	for _, p := range all {
		if b.options.Download != nil && p.onlyToBuild() {
			continue
		}
		if required[p.recipe.name] {
			sets = append(sets, p)
		}
	}
	return sets, errors.Join(unknown...)
}

func (b builder) names() []string {
	var names []string
	for _, r := range b.recipes {
		names = append(names, r.name)
	}
	return names
}

// make builds or downloads one set under its lock. dirs maps the names of finished sets to their directories.
func (b builder) make(ctx context.Context, p planned, dirs map[string]string) (_ *record, err error) {
	start := time.Now()
	say := b.throttledProgress(p, start)
	unlock, err := b.cache.lock(ctx, p.recipe.name, func() {
		b.emit(Event{Kind: Waiting, Set: p.recipe.name, Version: p.recipe.version, Line: "another process is building it"})
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	// The previous holder of the lock may have built it.
	if r, err := load(p.dir); err != nil || r != nil {
		if r != nil {
			b.emit(Event{Kind: Cached, Set: p.recipe.name, Version: p.recipe.version, Elapsed: time.Since(start)})
		}
		return r, err
	}
	start = time.Now()
	doing := "building"
	if b.options.Download != nil {
		doing = "downloading"
	}
	b.emit(Event{Kind: Started, Set: p.recipe.name, Version: p.recipe.version, Line: doing})
	w := &work{recipe: p.recipe, dir: b.cache.workDir(p.recipe.name), needs: dirs, toolchain: b.goTool, say: say}
	if err := b.fill(ctx, w); err != nil {
		// Remove the work directory of a failed build.
		return nil, errors.Join(explain(p.recipe, b.options.Download != nil, err), os.RemoveAll(w.dir))
	}
	w.record.Set, w.record.Version, w.record.Key = p.recipe.name, p.recipe.version, p.key
	w.record.Took = time.Since(start).Round(time.Millisecond)
	dir, err := b.cache.publish(w.dir, w.record)
	if err != nil {
		return nil, err
	}
	r, err := load(dir)
	if err == nil && r == nil {
		err = fmt.Errorf("set %s: its files vanished from %s while it was built", p.recipe.name, dir)
	}
	if err != nil {
		return nil, err
	}
	b.emit(Event{Kind: Done, Set: p.recipe.name, Version: p.recipe.version, Elapsed: time.Since(start)})
	return r, nil
}

// fill empties the work directory and puts the set's files into it: it downloads them, or it compiles the programs
// and packages them like the upstream release.
func (b builder) fill(ctx context.Context, w *work) error {
	if err := os.RemoveAll(w.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(w.dir, "scratch"), 0o755); err != nil {
		return err
	}
	switch {
	case b.options.Download != nil:
		if err := w.download(ctx, *b.options.Download); err != nil {
			return err
		}
	default:
		if w.recipe.module != nil {
			if err := w.compile(ctx); err != nil {
				return err
			}
		}
		if w.recipe.pack != nil {
			if err := w.recipe.pack(ctx, w); err != nil {
				return err
			}
		}
	}
	return w.finish()
}

// explain wraps err with the name of the set and any Debian packages that its build requires.
func explain(r recipe, download bool, err error) error {
	if len(r.apt) > 0 && !download {
		return fmt.Errorf("component set %s %s: %w\nit takes the Debian packages %s: apt-get install %[4]s",
			r.name, r.version, err, strings.Join(r.apt, " "))
	}
	return fmt.Errorf("component set %s %s: %w", r.name, r.version, err)
}

// list reports for each requested set whether a compiled or else a downloaded copy is cached. It builds nothing.
func (b builder) list(ctx context.Context) ([]Status, error) {
	all, err := b.lookUp(true)
	if err != nil {
		return nil, err
	}
	var noGo error // Go's version is part of the key of a compiled copy
	if b.goTool, noGo = gotool.Find(ctx); noGo == nil {
		compiled, err := b.lookUp(false)
		if err != nil {
			return nil, err
		}
		for i, p := range compiled {
			if p.record != nil || all[i].record == nil {
				all[i] = p
			}
		}
	}
	for i, p := range all {
		if p.record == nil && p.onlyToBuild() { // it is only missed if a set that needs it is missing
			all[i].recipe.optional = true
		}
	}
	sets, err := b.choose(all)
	if err != nil {
		return nil, err
	}
	out := make([]Status, 0, len(sets))
	for _, p := range sets {
		s := Status{Set: p.recipe.name, Version: p.recipe.version, Key: p.key, Dir: p.dir, State: Missing}
		switch {
		case p.record != nil:
			s.State, s.Took, s.Artifacts, s.Images = Built, p.record.Took, p.record.Artifacts, p.record.Images
			if p.download {
				s.State = Downloaded
			}
		case noGo != nil: // it may be compiled
			return nil, noGo
		}
		out = append(out, s)
	}
	return out, nil
}

func (b builder) emit(e Event) {
	if b.options.Progress != nil {
		b.options.Progress(e)
	}
}

// throttledProgress returns a function that emits at most one line per progressEvery.
func (b builder) throttledProgress(p planned, start time.Time) func(string) {
	last := start
	return func(line string) {
		now := time.Now()
		if now.Sub(last) < progressEvery {
			return
		}
		last = now
		b.emit(Event{Kind: Progressed, Set: p.recipe.name, Version: p.recipe.version, Line: line, Elapsed: now.Sub(start)})
	}
}

// ErrUnknownSet is wrapped by Build and List when they are given a name that no set has.
var ErrUnknownSet = errors.New("there is no component set")

package probe

import (
	"bytes"
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// Scope selects what a probe reads. A probe is a read-only shell script that reports a host's state.
type Scope struct {
	// Trees are directories to read recursively.
	Trees []string
	// Digested are directories whose files are all digested, whatever their size.
	Digested []string
	// Paths are single files or directories.
	Paths    []string
	Units    []string // systemd units whose state is read
	Sysctls  []string // keys of kernel settings
	Commands []string // programs to look for in PATH
	// BIRD includes the sessions of BIRD, Calico's BGP daemon.
	BIRD bool
	// PodNetwork, if valid, includes the routes, links and mounts that pods need. Units must have kube-proxy.
	PodNetwork netip.Prefix
	// Vitals, if not empty, is the part of the survey that fills Running.Vitals.
	Vitals hostfacts.Part
}

// And returns the union of both scopes.
func (s Scope) And(o Scope) Scope { return Union(s, o) }

// Covers reports whether s lists everything that o lists.
func (s Scope) Covers(o Scope) bool {
	has := func(all, some []string) bool {
		return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
	}
	return (s.BIRD || !o.BIRD) && has(s.Paths, o.Paths) && has(s.Trees, o.Trees) && has(s.Digested, o.Digested) &&
		has(s.Units, o.Units) && has(s.Sysctls, o.Sysctls) && has(s.Commands, o.Commands)
}

// Union returns the union of scopes, without duplicates.
func Union(scopes ...Scope) Scope {
	var all Scope
	for _, s := range scopes {
		all.Trees, all.Paths = append(all.Trees, s.Trees...), append(all.Paths, s.Paths...)
		all.Units, all.Sysctls = append(all.Units, s.Units...), append(all.Sysctls, s.Sysctls...)
		all.Commands, all.BIRD = append(all.Commands, s.Commands...), all.BIRD || s.BIRD
		all.Digested, all.PodNetwork = append(all.Digested, s.Digested...), cmp.Or(all.PodNetwork, s.PodNetwork)
		all.Vitals = cmp.Or(all.Vitals, s.Vitals)
	}
	for _, list := range []*[]string{&all.Trees, &all.Digested, &all.Paths, &all.Units, &all.Sysctls, &all.Commands} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return all
}

// digestLimit is the time limit of a probe that digests binaries: hundreds of megabytes, on a
// disk that is also used by others.
const digestLimit = 10 * time.Minute

// Probe runs the probe script for s on a host and returns the parsed result.
func Probe(ctx context.Context, h host.Reader, s Scope) (Snapshot, error) {
	snap, _, err := ProbeAfter(ctx, h, s, "")
	return snap, err
}

// Prober probes many hosts. It keeps the scripts of the last scopes, because most hosts of a cluster have
// the same one. Its snapshots share equal strings.
type Prober struct {
	mu      sync.Mutex
	recent  []recent
	strings interner
	buffers sync.Pool // of *[]byte, for the output of scripts
}

type recent struct {
	scope  Scope
	script script
}

// outputSize is enough bytes for the output of a worker's probe.
const outputSize = 32 << 10

// mostRecent is how many scripts a Prober keeps: one for masters, one for workers, and a few for hosts that need
// another scope than the rest of their role.
const mostRecent = 8

// Probe is like the function Probe, but reuses cached scripts and strings.
func (p *Prober) Probe(ctx context.Context, h host.Reader, s Scope) (Snapshot, error) {
	snap, _, err := p.probe(ctx, h, p.script(s))
	return snap, err
}

func (p *Prober) script(s Scope) script {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.recent {
		if r.scope.equal(s) {
			return r.script
		}
	}
	made := recent{s, s.script("")}
	p.recent = append([]recent{made}, p.recent[:min(len(p.recent), mostRecent-1)]...)
	return made.script
}

func (s Scope) equal(o Scope) bool {
	return s.BIRD == o.BIRD && s.PodNetwork == o.PodNetwork && slices.Equal(s.Paths, o.Paths) && slices.Equal(s.Trees, o.Trees) && slices.Equal(s.Digested, o.Digested) &&
		slices.Equal(s.Units, o.Units) && slices.Equal(s.Sysctls, o.Sysctls) && slices.Equal(s.Commands, o.Commands) && s.Vitals == o.Vitals
}

// ProbeAfter runs another script before the probe, with the same command, and returns its output.
// The exit code of that script is ignored.
func ProbeAfter(ctx context.Context, h host.Reader, s Scope, before host.Code) (Snapshot, []byte, error) {
	return new(Prober).probe(ctx, h, s.script(before))
}

func (p *Prober) probe(ctx context.Context, h host.Reader, s script) (Snapshot, []byte, error) {
	cmd := host.Script{Text: s.text}.Cmd()
	buffer, _ := p.buffers.Get().(*[]byte)
	if buffer == nil {
		buffer = new(make([]byte, 0, outputSize))
	}
	cmd.Buffer = *buffer
	if len(s.scope.Digested) > 0 {
		cmd.Limit = digestLimit
	}
	var out host.Output
	sent := time.Now()
	snap, err := host.Query(ctx, h, "probe the host", cmd, func(res host.Result) (_ Snapshot, err error) {
		defer p.buffers.Put(buffer) // the output is copied
		if out, err = res.Output(marker, s.sections...); err != nil {
			return Snapshot{}, err
		}
		return parse(out, &p.strings, sent)
	})
	if err != nil {
		return Snapshot{}, nil, err
	}
	snap.Host, snap.Scope = h.Name(), s.scope
	return snap, []byte(out.Before), nil
}

// Printed splits the output of a command with an appended probe into the command's part (printed) and the
// probe's part (answer).
func Printed(out []byte) (printed, answer []byte) {
	before, rest, found := bytes.Cut(out, []byte("\n"+marker))
	if !found {
		return out, nil
	}
	return before, append([]byte("\n"+marker), rest...)
}

// Read parses the output of a probe of a host.
func Read(name string, answer []byte) (Snapshot, error) {
	out, err := host.ParseOutput(marker, string(answer))
	if err != nil {
		return Snapshot{}, err
	}
	snap, err := parse(out, &interner{}, time.Time{})
	snap.Host = name
	return snap, err
}

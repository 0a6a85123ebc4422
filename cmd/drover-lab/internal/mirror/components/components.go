package components

import (
	"context"
	"net/http"
	"time"

	"github.com/droverctl/drover/examples/lab"
)

// This file has the package's API. Components are the programs that a lab's cluster is installed from, such as the
// kubelet or etcd. They are compiled or downloaded in named groups, called sets, and each set is cached as a unit.

// Set holds the release files and container images of one or more sets, which a lab's mirror serves.
type Set struct {
	Artifacts []Artifact
	Images    []Image
}

// Artifact is one release file.
type Artifact struct {
	Component string `json:"component"`      // component name, such as "kubelet"
	Version   string `json:"version"`        // without a leading v
	Path      string `json:"path"`           // HOST/PATH of the upstream URL, and the path on the mirror
	Sums      string `json:"sums,omitempty"` // HOST/PATH of upstream's checksum file, if there is one
	File      string `json:"file"`           // local path, in the cache
	SHA256    string `json:"sha256"`
	Size      int64  `json:"size"`
}

// Image is a container image in an OCI layout of its own.
type Image struct {
	Name   string `json:"name"`   // with registry and tag
	Dir    string `json:"dir"`    // the OCI layout, in the cache
	Digest string `json:"digest"` // of the image manifest
}

// Options say what to build and how.
type Options struct {
	// Only names the sets wanted; empty means all that a lab needs. Their dependencies are built too.
	Only []string
	// Also names optional sets that are wanted besides.
	Also []string
	// Progress receives events, from one goroutine. It may be nil.
	Progress func(Event)
	// Download, if set, selects downloading upstream's release files instead of compiling.
	Download *Download
}

// Download says where release files and images come from.
type Download struct {
	// Mirror is the base URL of a mirror that serves files as MIRROR/HOST/PATH. If it is empty, files are
	// downloaded from upstream.
	Mirror string
	// Registry is the host[:port] of a registry to use instead of the upstream ones.
	Registry string
	// Client fetches the files; nil means http.DefaultClient.
	Client *http.Client
}

// EventKind is the type of an Event.
type EventKind int

// A set is either Cached, or goes from Started through Progressed to Done. Waiting means that
// another process is building it.
const (
	Cached EventKind = iota
	Started
	Waiting
	Progressed
	Done
)

func (k EventKind) String() string {
	switch k {
	case Cached:
		return "cached"
	case Started:
		return "started"
	case Waiting:
		return "waiting"
	case Progressed:
		return "progressed"
	case Done:
		return "done"
	}
	return "unknown"
}

// Event reports progress in building or downloading a set.
type Event struct {
	Kind    EventKind
	Set     string // the name of the set
	Version string
	Line    string        // the current activity, for Started, Progressed and Waiting
	Elapsed time.Duration // since the set was started
}

// State is whether a set is in the cache.
type State string

// A set is built (compiled), downloaded, or missing.
const (
	Built      State = "built"
	Downloaded State = "downloaded"
	Missing    State = "missing"
)

// Status describes the cache entry of one set.
type Status struct {
	Set       string        `json:"set"`
	Version   string        `json:"version"`
	Key       string        `json:"key"` // hash of the set's build inputs
	State     State         `json:"state"`
	Dir       string        `json:"dir"`
	Took      time.Duration `json:"took"` // how long it took to build
	Artifacts []Artifact    `json:"artifacts,omitempty"`
	Images    []Image       `json:"images,omitempty"`
}

// Build builds the sets that are not cached and returns all requested sets. Concurrent builds, also
// of other processes, share the work.
func Build(ctx context.Context, cache Cache, o Options) (Set, error) {
	all, err := recipes(lab.Components)
	if err != nil {
		return Set{}, err
	}
	b := builder{cache: cache, recipes: all, options: o}
	return b.build(ctx)
}

// List reports for each of the named sets whether a compiled or else a downloaded copy is cached, in build order.
// Without names it lists all sets that a lab needs. It needs Go, unless all of those sets are downloaded.
func List(ctx context.Context, cache Cache, only ...string) ([]Status, error) {
	all, err := recipes(lab.Components)
	if err != nil {
		return nil, err
	}
	b := builder{cache: cache, recipes: all, options: Options{Only: only}}
	return b.list(ctx)
}

// AptPackages returns the Debian packages required to build all sets, in addition to Go.
func AptPackages() []string {
	return []string{"gcc", "libc6-dev", "libseccomp-dev", "mmdebstrap", "pkg-config"}
}

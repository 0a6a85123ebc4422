package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/google/renameio/v2"
	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/image"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file runs a lab's mirror: the background process that serves release files, apt packages and container
// images to the lab's machines. It also chooses where the components (Kubernetes, etcd and the other software of a
// cluster) come from.

// offer is the mirror's configuration file: the content to serve.
type offer struct {
	Set components.Set `json:"set"` // release files and container images
	Apt string         `json:"apt"` // directory of the apt repositories
}

func offerFile(dir state.Dir) string { return dir.Path("mirror", "offer.json") }

// components returns the release files and images for the mirror. It builds or downloads missing ones, unless
// o.SkipComponents is set.
func (l Labs) components(ctx context.Context, o UpOptions) (components.Set, error) {
	cache := components.Cache{Dir: l.Cache}
	if !o.SkipComponents {
		return components.Build(ctx, cache, components.Options{Progress: l.ShowProgress, Download: o.Releases, Also: o.Sets})
	}
	// Prefer a complete cache: first of compiled components (nil), then of downloaded ones ({}).
	for _, from := range []*components.Download{nil, {}} {
		if full, _ := components.Complete(ctx, cache, from); full {
			cached := slices.DeleteFunc(slices.Clone(o.Sets), func(set string) bool {
				has, _ := components.Complete(ctx, cache, from, set)
				if !has {
					l.say("component %s: not in the cache, so it is not served", set)
				}
				return !has
			})
			return components.Build(ctx, cache, components.Options{Download: from, Also: cached})
		}
	}
	// Otherwise serve the components that happen to be cached.
	sets, err := components.List(ctx, cache)
	if err != nil {
		return components.Set{}, err
	}
	var have components.Set
	for _, s := range sets {
		have.Artifacts = append(have.Artifacts, s.Artifacts...)
		have.Images = append(have.Images, s.Images...)
	}
	return have, nil
}

// compiling is the processor time that compiling all components takes.
const compiling = 30 * time.Minute

// releases chooses the source of components, in this order: the cache, the mirror that the user asked for (wanted),
// upstream, or the compiler. A nil from means compiled components. full reports whether all components of that
// source are cached. The optional sets in also never change the source: a cluster has locked its files.
func (l Labs) releases(ctx context.Context, wanted *components.Download, also []string) (from *components.Download, full bool, err error) {
	cache := components.Cache{Dir: l.Cache}
	for _, from := range []*components.Download{nil, {}} { // compiled, then downloaded
		// Ignore an error about compiled components: without a Go toolchain, downloaded ones may still be
		// cached.
		if full, err := components.Complete(ctx, cache, from); full || err != nil && from != nil {
			if full && len(also) > 0 {
				full, err = components.Complete(ctx, cache, from, also...)
			}
			if from != nil && wanted != nil {
				from = wanted
			}
			return from, full, err
		}
	}
	if wanted == nil {
		upstream := components.Download{}
		asked, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		if err := upstream.Reachable(asked); err != nil {
			l.say("the releases of Kubernetes and the rest cannot be downloaded: %v", err)
			l.say("they are compiled instead, once: about %d minutes with %d processors",
				int(compiling.Minutes())/runtime.NumCPU()+1, runtime.NumCPU())
			return nil, false, ctx.Err()
		}
		wanted = &upstream
	}
	l.say("downloading the releases of Kubernetes and the rest, once: about 1 GB")
	return wanted, false, nil
}

// ShowProgress prints an event of a component build.
func (l Labs) ShowProgress(e components.Event) {
	switch e.Kind {
	case components.Cached: // not worth a message
	case components.Started:
		l.say("component %s %s: %s", e.Set, e.Version, e.Line)
	case components.Waiting, components.Progressed:
		l.say("component %s: %s (%s)", e.Set, e.Line, e.Elapsed.Round(time.Second))
	case components.Done:
		l.say("component %s %s: ready after %s", e.Set, e.Version, e.Elapsed.Round(time.Second))
	}
}

// imagesCached reports whether the cache has the images of a lab's machines.
func (l Labs) imagesCached(lab topology.Lab) (bool, error) {
	for _, kind := range imageKinds(lab) {
		if cached, err := image.Cached(l.Cache, kind); err != nil || !cached {
			return false, err
		}
	}
	return true, nil
}

// startMirror starts the mirror, unless it already serves the same content. m holds that content. The mirror is
// this binary, run in a network namespace and a cgroup of its own.
func startMirror(ctx context.Context, h handle, m made) error {
	content, err := json.Marshal(offer{Set: withFormer(h.dir, m.set), Apt: h.dir.Path("mirror", "apt")})
	if err != nil {
		return fmt.Errorf("mirror: %w", err)
	}
	have, err := os.ReadFile(offerFile(h.dir))
	same := err == nil && string(have) == string(content)
	if same && mirrorAnswers(ctx, h.lab) == nil {
		return nil
	}
	if !same {
		if err := os.MkdirAll(h.dir.Path("mirror"), 0o755); err != nil {
			return fmt.Errorf("mirror: %w", err)
		}
		if err := renameio.WriteFile(offerFile(h.dir), content, 0o644); err != nil {
			return fmt.Errorf("mirror: %w", err)
		}
	}
	group := machine.Group(h.lab.Name, topology.Mirror)
	if err := h.tree.Kill(ctx, group); err != nil {
		return fmt.Errorf("mirror: %w", err)
	}
	err = network.Enter(network.Namespace(h.lab.Name, topology.Mirror), func() error {
		return machine.Spawn(h.tree, group, h.dir.Path("mirror", "mirror.log"),
			"internal", "mirror", "--state-dir", string(h.dir.Root), "--lab", h.lab.Name)
	})
	if err != nil {
		return fmt.Errorf("mirror: %w", err)
	}
	return awaitMirror(ctx, h)
}

// withFormer adds the release files that the mirror has served so far. A cluster still needs a version that its inventory
// no longer names: until the upgrade, and for the way back.
func withFormer(dir state.Dir, set components.Set) components.Set {
	former, _ := readOffer(dir) // a new lab has none
	for _, old := range former.Set.Artifacts {
		served := slices.ContainsFunc(set.Artifacts, func(a components.Artifact) bool { return a.Path == old.Path })
		if _, err := os.Stat(old.File); err == nil && !served {
			set.Artifacts = append(set.Artifacts, old)
		}
	}
	return set
}

func awaitMirror(ctx context.Context, h handle) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		err := mirrorAnswers(ctx, h.lab)
		if err == nil {
			return nil
		}
		if running, rerr := h.tree.Running(machine.Group(h.lab.Name, topology.Mirror)); rerr != nil || !running {
			return fmt.Errorf("mirror: it ended right after its start: see %s (%w)", h.dir.Path("mirror", "mirror.log"), errors.Join(rerr, err))
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("mirror: does not answer: %w (last: %w): see %s", ctx.Err(), err, h.dir.Path("mirror", "mirror.log"))
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// mirrorAnswers checks that the file server and the registry respond.
func mirrorAnswers(ctx context.Context, lab topology.Lab) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for _, url := range []string{mirrorURL(lab) + "/", "http://" + registryAddress(lab) + "/v2/"} {
		req, err := http.NewRequestWithContext(ctx, http.MethodHead, url, nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", url, resp.Status)
		}
	}
	return nil
}

func mirrorURL(lab topology.Lab) string { return "http://" + lab.Mirror.String() }

func registryAddress(lab topology.Lab) string {
	return netip.AddrPortFrom(lab.Mirror, topology.RegistryPort).String()
}

// Served returns the local path of the release file that the lab's mirror serves for a component, such as
// "kubectl".
func Served(dir state.Dir, component string) (string, error) {
	o, err := readOffer(dir)
	if err != nil {
		return "", err
	}
	for _, a := range o.Set.Artifacts {
		if a.Component == component {
			return a.File, nil
		}
	}
	return "", fmt.Errorf("the lab serves no %s", component)
}

func readOffer(dir state.Dir) (offer, error) {
	var o offer
	content, err := os.ReadFile(offerFile(dir))
	if err != nil {
		return o, fmt.Errorf("mirror: %w: `drover-lab up` repairs it", err)
	}
	if err := json.Unmarshal(content, &o); err != nil {
		return o, fmt.Errorf("%s: %w", offerFile(dir), err)
	}
	return o, nil
}

// ServeMirror is the main function of the mirror process. It serves until ctx is canceled.
func ServeMirror(ctx context.Context, dir state.Dir) error {
	o, err := readOffer(dir)
	if err != nil {
		return err
	}
	registry, err := mirror.Registry(o.Set)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	for port, handler := range map[int]http.Handler{
		topology.MirrorPort:   mirror.Files(o.Set, o.Apt),
		topology.RegistryPort: registry,
	} {
		g.Go(func() error { return serve(ctx, port, handler) })
	}
	return g.Wait()
}

func serve(ctx context.Context, port int, handler http.Handler) error {
	var lc net.ListenConfig
	listener, err := lc.Listen(ctx, "tcp", ":"+strconv.Itoa(port))
	if err != nil {
		return err
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	stop := context.AfterFunc(ctx, func() { server.Close() })
	defer stop()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

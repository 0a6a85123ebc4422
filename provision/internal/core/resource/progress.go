package resource

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// This file tells whether long work on a host advances, for host.Cmd.Advanced and wait.Condition.Advanced.

//go:embed sizes.sh
var sizesScript host.Code

// growing reports progress when one of the paths is larger than ever before. So work that fails and begins anew makes
// none.
func growing(h host.Reader, paths ...string) func(context.Context) bool {
	return growingWhileOpen(h, "", "", paths...)
}

// growingWhileOpen is growing for the times at which a unit has a file open below dir.
func growingWhileOpen(h host.Reader, unit, dir string, paths ...string) func(context.Context) bool {
	var mu sync.Mutex
	largest := map[string]int64{}
	return func(ctx context.Context) (grown bool) {
		// Paths come and go, so du may fail. What it does not print is no progress.
		res, _ := h.Probe(ctx, host.Shell("drover-sizes", sizesScript, append([]string{unit, dir}, paths...)...))
		mu.Lock()
		defer mu.Unlock()
		for line := range strings.Lines(string(res.Stdout)) {
			var size int64
			var path string
			if _, err := fmt.Sscan(line, &size, &path); err == nil && size > largest[path] {
				largest[path], grown = size, true
			}
		}
		return grown
	}
}

// Pulling reports progress while one of the hosts downloads or unpacks an image. containerd then has a layer open.
// What containers write at other times, as in a crash loop, does not count. It returns nil for no hosts.
func (w Env) Pulling(names ...string) func(context.Context) bool {
	const root = "/var/lib/containerd"
	var hosts []func(context.Context) bool
	for _, name := range names {
		if h, err := w.Host(name); err == nil {
			// The layers' directory is given by its last name, as root may be a link.
			hosts = append(hosts, growingWhileOpen(h, manifests.ContainerdUnit, "/io.containerd.content.v1.content", root+"/"))
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return func(ctx context.Context) bool {
		var grown atomic.Bool
		var all sync.WaitGroup
		for _, advanced := range hosts {
			all.Go(func() { grown.CompareAndSwap(false, advanced(ctx)) })
		}
		all.Wait()
		return grown.Load()
	}
}

// rising reports progress when a count of finished work is higher than ever before.
func (w Env) rising(done func(context.Context, *cluster.Client) int64) func(context.Context) bool {
	var most int64
	return func(ctx context.Context) bool {
		before := most
		most = max(most, done(ctx, w.Cluster))
		return most > before && before > 0
	}
}

// UpdatedPods returns a count for Gate.Done: the pods of a DaemonSet that have its latest settings, or 0 if that cannot be
// read.
func UpdatedPods(key kube.Key) func(context.Context, *cluster.Client) int64 {
	return func(ctx context.Context, c *cluster.Client) (n int64) {
		if api, err := c.API(ctx); err == nil {
			if set, _ := api.Get(ctx, kube.Ref{Key: key, Version: "v1"}); set != nil {
				n, _, _ = unstructured.NestedInt64(set.Object, "status", "updatedNumberScheduled")
			}
		}
		return n
	}
}

package cluster

import (
	"context"
	"sync"

	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// snapshot caches query results for a Client that was returned by Client.Snapshot.
type snapshot struct {
	of *Client // the original Client, which holds the connections

	mu      sync.Mutex
	answers map[string]func() (any, error) // by query key; each function runs its query once
}

// Snapshot returns a client that sends each query only once and caches the result. Use it to read the state of
// many resources in one pass. To poll or to make changes, use the original Client.
func (a *Client) Snapshot() *Client {
	a = a.root()
	return &Client{Masters: a.Masters, Port: a.Port, Bundle: a.Bundle, Now: a.Now, snapshot: &snapshot{of: a, answers: map[string]func() (any, error){}}}
}

// root returns the Client that a snapshot was made from.
func (a *Client) root() *Client {
	if a.snapshot != nil {
		return a.snapshot.of
	}
	return a
}

// cached calls ask. If a is a snapshot, it does so only once for each key, what, and reuses the result.
func cached[T any](a *Client, what string, ask func() (T, error)) (T, error) {
	g := a.snapshot
	if g == nil {
		return ask()
	}
	g.mu.Lock()
	once := g.answers[what]
	if once == nil {
		once = sync.OnceValues(func() (any, error) {
			v, err := ask()
			return v, err
		})
		g.answers[what] = once
	}
	g.mu.Unlock()
	v, err := once()
	return v.(T), err
}

// Query runs ask, a cluster-wide read identified by the key what. A snapshot client caches the result.
// Otherwise, concurrent callers with the same key share one new request.
func Query[T any](ctx context.Context, a *Client, what string, ask func(context.Context, *kube.Client) (T, error)) (T, error) {
	var none T
	api, err := a.API(ctx)
	if err != nil {
		return none, err
	}
	if a.snapshot != nil {
		return cached(a, what, func() (T, error) { return ask(ctx, api) })
	}
	v, err := a.requests.do(ctx, what, func(ctx context.Context) (any, error) { return ask(ctx, api) })
	if err != nil {
		return none, err
	}
	return v.(T), nil
}

// WithAPI turns do into the check of a wait. Each call gives it an API server that is ready then, so that the wait
// outlasts the restart of one.
func (a *Client) WithAPI(do func(context.Context, *kube.Client) error) func(context.Context) error {
	return func(ctx context.Context) error {
		api, err := a.API(ctx)
		if err != nil {
			return err
		}
		return do(ctx, api)
	}
}

// NodeState reads the state of a Node from a ready API server. It is never cached.
func (a *Client) NodeState(ctx context.Context, name string) (kube.NodeState, error) {
	api, err := a.API(ctx)
	if err != nil {
		return kube.NodeState{}, err
	}
	return api.NodeState(ctx, name)
}

// NodesReady returns nil if all named nodes are Ready.
func (a *Client) NodesReady(ctx context.Context, names ...string) error {
	if a.snapshot == nil { // avoid listing all nodes if only a few are named
		api, err := a.API(ctx)
		if err != nil {
			return err
		}
		return api.NodesReady(ctx, names...)
	}
	nodes, err := a.allNodes(ctx)
	if err != nil {
		return err
	}
	return nodes.Ready(names...)
}

// ObserveNode compares a Node with the wanted one.
func (a *Client) ObserveNode(ctx context.Context, want kube.Node) (kube.Observation, error) {
	if a.snapshot == nil { // read only this node
		api, err := a.API(ctx)
		if err != nil {
			return kube.Observation{}, err
		}
		return api.ObserveNodes(ctx, []kube.Node{want})[want.Name], nil
	}
	nodes, err := a.allNodes(ctx)
	if err != nil {
		return kube.Observation{}, err
	}
	return nodes.Observe(want), nil
}

// Unverified reports whether a new node has yet to pass drover's check with a test pod, and whether it is
// held until then (kube.HoldTaint). A Node that does not exist counts as unverified,
// because it is about to be created.
func (a *Client) Unverified(ctx context.Context, name string) (unverified, held bool, err error) {
	var nodes kube.Nodes
	if a.snapshot == nil { // read only this node
		api, err := a.API(ctx)
		if err != nil {
			return false, false, err
		}
		nodes, err = api.GetNode(ctx, name)
		return nodes[name] == nil || nodes.Unverified(name), nodes.Held(name), err
	}
	nodes, err = a.allNodes(ctx)
	return nodes[name] == nil || nodes.Unverified(name), nodes.Held(name), err
}

// NodeStates returns the states of all nodes.
func (a *Client) NodeStates(ctx context.Context) ([]kube.NodeState, error) {
	nodes, err := a.allNodes(ctx)
	return nodes.States(), err
}

// Pressures returns the pressure conditions that hold, by node.
func (a *Client) Pressures(ctx context.Context) (map[string][]string, error) {
	nodes, err := a.allNodes(ctx)
	return nodes.Pressures(), err
}

func (a *Client) allNodes(ctx context.Context) (kube.Nodes, error) {
	return Query(ctx, a, "nodes", func(ctx context.Context, api *kube.Client) (kube.Nodes, error) { return api.Nodes(ctx) })
}

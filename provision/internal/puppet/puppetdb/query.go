package puppetdb

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// Hosts returns the nodes whose pp_cluster certificate extension equals cluster, including deactivated and
// expired ones. paths lists the facts to fetch, such as facts.networking.ip. statuses covers these nodes and
// the additional certnames in others. at is PuppetDB's current time.
func (c *Client) Hosts(ctx context.Context, cluster string, paths, others []string) (nodes []Node, statuses map[string]Status, at time.Time, err error) {
	fields := []string{"certname", "timestamp", "trusted.extensions", "facts.ssh"}
	for _, p := range paths {
		if top := topOf(p); !slices.Contains(fields, top) {
			fields = append(fields, top)
		}
	}
	query := []any{"extract", fields, []any{"and",
		[]any{"=", "trusted.extensions.pp_cluster", cluster},
		[]any{"=", "node_state", "any"}}}
	at, err = c.query(ctx, "inventory", query, func(raw json.RawMessage) error {
		n, err := readNode(raw)
		nodes = append(nodes, n)
		return err
	})
	if err != nil {
		return nil, nil, at, err
	}
	names := slices.Clone(others)
	for _, n := range nodes {
		names = append(names, n.Certname)
	}
	statuses = map[string]Status{}
	slices.Sort(names)
	for some := range slices.Chunk(slices.Compact(names), namesAtOnce) {
		query := []any{"and", oneOf(some), []any{"=", "node_state", "any"}}
		if _, err := c.query(ctx, "nodes", query, func(raw json.RawMessage) error {
			name, s, err := readStatus(raw)
			statuses[name] = s
			return err
		}); err != nil {
			return nil, nil, at, err
		}
	}
	for i := range nodes {
		nodes[i].Status = statuses[nodes[i].Certname]
	}
	slices.SortFunc(nodes, func(a, b Node) int { return strings.Compare(a.Certname, b.Certname) })
	return nodes, statuses, at, nil
}

// namesAtOnce is the maximum number of certnames in one query.
const namesAtOnce = 1000

// oneOf returns the query condition that the certname is one of names.
func oneOf(names []string) []any { return []any{"in", "certname", []any{"array", names}} }

// topOf returns the first two elements of a path, such as facts.networking or trusted.extensions.
func topOf(path string) string {
	parts := strings.SplitN(path, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

// Keys returns SSH host keys by certname. Nodes that are inactive or have no facts are omitted.
func (c *Client) Keys(ctx context.Context, certnames []string) (map[string]HostKeys, error) {
	all := map[string]HostKeys{}
	for some := range slices.Chunk(certnames, namesAtOnce) {
		var nodes []Node
		query := []any{"extract", []string{"certname", "timestamp", "facts.ssh"}, []any{"and", oneOf(some), []any{"=", "node_state", "active"}}}
		at, err := c.query(ctx, "inventory", query, func(raw json.RawMessage) error {
			n, err := readNode(raw)
			nodes = append(nodes, n)
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			all[n.Certname] = HostKeys{Keys: n.Keys(), Age: at.Sub(n.FactsAt)}
		}
	}
	return all, nil
}

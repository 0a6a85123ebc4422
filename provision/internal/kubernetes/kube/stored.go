package kube

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Stored is what the objects of one resource take in etcd, as the API server estimated it up to two minutes ago.
type Stored struct {
	Resource string // as kubectl takes it: "configmaps", "deployments.apps"
	Objects  int64
	Bytes    int64 // 0 if the API server has no estimate
}

// Stored returns the resources that have objects, the largest first. It reads the API server's metrics and no objects.
func (c *Client) Stored(ctx context.Context) ([]Stored, error) {
	body, err := c.typed.CoreV1().RESTClient().Get().AbsPath("/metrics").SetHeader("Accept", "text/plain").Stream(ctx)
	if err != nil {
		return nil, fmt.Errorf("kube: /metrics: %w", err)
	}
	defer body.Close()
	return parseStored(body)
}

// storedLine matches a sample of the two metrics. It does not match -1, which means that the API server could not count.
var storedLine = regexp.MustCompile(`^apiserver_resource_(objects|size_estimate_bytes)\{group="([\w.-]*)",resource="([\w.-]+)"\} ([0-9][0-9.e+]*)$`)

// parseStored picks its lines from the metrics, which have tens of thousands.
func parseStored(metrics io.Reader) ([]Stored, error) {
	found := map[string]Stored{}
	lines := bufio.NewScanner(metrics)
	for lines.Scan() {
		m := storedLine.FindStringSubmatch(lines.Text())
		if m == nil {
			continue
		}
		value, err := strconv.ParseFloat(m[4], 64)
		if err != nil || value == 0 {
			continue
		}
		name := strings.TrimSuffix(m[3]+"."+m[2], ".")
		s := found[name]
		if s.Resource = name; m[1] == "objects" {
			s.Objects = int64(value)
		} else {
			s.Bytes = int64(value)
		}
		found[name] = s
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("kube: /metrics: %w", err)
	}
	return slices.SortedFunc(maps.Values(found), func(a, b Stored) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Resource, b.Resource))
	}), nil
}

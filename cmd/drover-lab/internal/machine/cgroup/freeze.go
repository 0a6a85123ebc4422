package cgroup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Frozen calls do while all processes in the group and below it stand still. It needs the v2 hierarchy, alone or
// beside v1: what the freezer of v1 holds cannot be killed.
func (t Tree) Frozen(ctx context.Context, group string, do func() error) (err error) {
	i := slices.IndexFunc(t.hierarchies, func(h hierarchy) bool { return h.unified })
	if i < 0 {
		return fmt.Errorf("cgroup %s: cannot be frozen without cgroup v2: switch the machine off first", group)
	}
	dir := filepath.Join(t.hierarchies[i].mount, group)
	freeze := func(value string) error { return os.WriteFile(filepath.Join(dir, "cgroup.freeze"), []byte(value), 0) }
	if err := freeze("1"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, freeze("0")) }()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		events, err := os.ReadFile(filepath.Join(dir, "cgroup.events"))
		if err != nil {
			return err
		}
		if strings.Contains(string(events), "frozen 1") {
			return do()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("cgroup %s: does not freeze: %w", group, ctx.Err())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

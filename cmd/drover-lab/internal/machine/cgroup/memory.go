package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// ErrNoMemory means that cgroup memory accounting is not available on this machine.
var ErrNoMemory = errors.New("memory is not accounted by control group here")

// WorkingSet returns the memory usage of the group and its subgroups in bytes, minus the inactive page cache.
// This is the kubelet's definition of the working set.
func (t Tree) WorkingSet(group string) (int64, error) {
	for _, h := range t.hierarchies {
		// These are the names in cgroup v2. The v1 memory controller has others.
		usage, inactive := "memory.current", "inactive_file"
		switch {
		case slices.Contains(h.controllers, "memory"):
			usage, inactive = "memory.usage_in_bytes", "total_inactive_file"
		case !h.unified:
			continue
		}
		dir := filepath.Join(h.mount, group)
		used, err := readInt(filepath.Join(dir, usage))
		if errors.Is(err, fs.ErrNotExist) {
			continue // the memory controller is in another hierarchy, or the group is missing
		}
		if err != nil {
			return 0, fmt.Errorf("cgroup %s: %w", group, err)
		}
		cached, err := readStat(filepath.Join(dir, "memory.stat"), inactive)
		if err != nil {
			return 0, fmt.Errorf("cgroup %s: %w", group, err)
		}
		return max(0, used-cached), nil
	}
	return 0, ErrNoMemory
}

func readInt(path string) (int64, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(content)), 10, 64)
}

// readStat returns the number for key in a file of "key value" lines.
func readStat(path, key string) (int64, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(content)) {
		if k, v, ok := strings.Cut(strings.TrimSpace(line), " "); ok && k == key {
			return strconv.ParseInt(v, 10, 64)
		}
	}
	return 0, fmt.Errorf("%s: no %s", path, key)
}

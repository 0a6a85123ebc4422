package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// CPU returns a tree of only the hierarchy that shares out the processors. It is empty if there is none.
func (t Tree) CPU() Tree {
	if !t.V1() {
		return t
	}
	return Tree{slices.DeleteFunc(slices.Clone(t.hierarchies), func(h hierarchy) bool { return !slices.Contains(h.controllers, "cpu") })}
}

// SetCPUWeight gives a group as much of busy processors as so many ordinary processes get, from 1 to 100.
// It does nothing if the group has no CPU controller: its processes then count one by one.
func (t Tree) SetCPUWeight(group string, processes int) error {
	for _, h := range t.CPU().hierarchies {
		file, one := "cpu.shares", 1024 // the kernel's defaults, which equal a process with nice 0
		if h.unified {
			file, one = "cpu.weight", 100
		}
		path := filepath.Join(h.mount, group, file)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := os.WriteFile(path, []byte(strconv.Itoa(processes*one)), 0); err != nil {
			return fmt.Errorf("cgroup %s: %w", group, err)
		}
	}
	return nil
}

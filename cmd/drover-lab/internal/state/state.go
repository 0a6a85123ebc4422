package state

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file defines where the files of a lab (a group of local test machines) are, and stores its topology: the
// machines, networks and addresses.

// DefaultRoot holds all labs of this machine.
const DefaultRoot = "/var/lib/drover-lab"

// Root is the directory of all labs.
type Root string

// Dir is the directory of one lab.
type Dir struct {
	Root Root
	Lab  string // the lab's name
}

// Lab is the directory of the lab of that name, which need not exist.
func (r Root) Lab(name string) Dir { return Dir{Root: r, Lab: name} }

// Labs returns the names of the labs that have a directory.
func (r Root) Labs() ([]string, error) {
	return r.names(func(e fs.DirEntry) (string, bool) {
		return e.Name(), e.IsDir() && e.Name()[0] != '.'
	})
}

// Begun returns the names of the labs that have a lock file. This includes a lab whose `drover-lab up` was
// killed before it created the directory.
func (r Root) Begun() ([]string, error) {
	return r.names(func(e fs.DirEntry) (string, bool) {
		name, ok := strings.CutSuffix(strings.TrimPrefix(e.Name(), "."), ".lock")
		return name, ok && e.Name()[0] == '.'
	})
}

func (r Root) names(of func(fs.DirEntry) (string, bool)) ([]string, error) {
	entries, err := os.ReadDir(string(r))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("labs of this machine: %w", err)
	}
	var names []string
	for _, e := range entries {
		if name, ok := of(e); ok {
			names = append(names, name)
		}
	}
	return names, nil
}

// Path joins elements below the lab's directory.
func (d Dir) Path(elem ...string) string {
	return filepath.Join(append([]string{string(d.Root), d.Lab}, elem...)...)
}

// Machine joins elements below a machine's directory.
func (d Dir) Machine(name string, elem ...string) string {
	return d.Path(append([]string{"machines", name}, elem...)...)
}

// SSHConfig is the ssh_config that reaches every machine of the lab.
func (d Dir) SSHConfig() string { return d.Path("ssh_config") }

// KnownHosts lists the host keys of every machine.
func (d Dir) KnownHosts() string { return d.Path("known_hosts") }

// Key returns the path of the SSH private key that all machines of the lab accept.
func (d Dir) Key() string { return d.Path("id_ed25519") }

func (d Dir) file() string { return d.Path("lab.json") }

// ErrNoLab means that the lab's lab.json does not exist.
var ErrNoLab = errors.New("no such lab")

// Load reads the lab's topology from lab.json. It returns ErrNoLab if the file is missing.
func (d Dir) Load() (topology.Lab, error) {
	var lab topology.Lab
	content, err := os.ReadFile(d.file())
	if errors.Is(err, fs.ErrNotExist) {
		return lab, fmt.Errorf("lab %q: %w", d.Lab, ErrNoLab)
	}
	if err != nil {
		return lab, fmt.Errorf("lab %q: %w", d.Lab, err)
	}
	if err := json.Unmarshal(content, &lab); err != nil {
		return lab, fmt.Errorf("lab %q: %s: %w", d.Lab, d.file(), err)
	}
	return lab, nil
}

// Save writes the lab's topology to lab.json, unless it is unchanged.
func (d Dir) Save(lab topology.Lab) error {
	content, err := json.MarshalIndent(lab, "", "  ")
	if err != nil {
		return fmt.Errorf("lab %q: %w", d.Lab, err)
	}
	content = append(content, '\n')
	if have, err := os.ReadFile(d.file()); err == nil && bytes.Equal(have, content) {
		return nil
	}
	if err := renameio.WriteFile(d.file(), content, 0o644); err != nil {
		return fmt.Errorf("lab %q: %w", d.Lab, err)
	}
	return nil
}

// LockPath returns the file to lock before changing the lab. It is outside the lab's directory, so that the
// directory can be removed while the lock is held.
func (d Dir) LockPath() string { return filepath.Join(string(d.Root), "."+d.Lab+".lock") }

package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/lockfile"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/cgroup"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// Labs manages the labs on this machine. A lab is a group of systemd-nspawn machines and their network, created
// from a drover inventory.
type Labs struct {
	Root     state.Root // the directory that holds one subdirectory per lab
	Cache    string     // cache directory for machine images and the cluster's software
	Progress io.Writer  // receives progress messages
}

// lockPatience is how long a command waits for another command on the same lab.
const lockPatience = 5 * time.Second

// say prints a progress message.
func (l Labs) say(format string, args ...any) {
	fmt.Fprintf(l.Progress, format+"\n", args...)
}

// Find returns name if it is set, and otherwise the name of the only lab on this machine.
func (l Labs) Find(name string) (string, error) {
	if name != "" {
		if err := topology.CheckName(name); err != nil { // `down` deletes the directory and the cgroup of this name
			return "", err
		}
		return name, nil
	}
	names, err := l.Root.Labs()
	if err == nil && len(names) == 0 {
		// A lab whose `up` was killed early has only a lock file. `down` must still find it.
		names, err = l.Root.Begun()
	}
	if err != nil {
		return "", err
	}
	switch len(names) {
	case 1:
		return names[0], nil
	case 0:
		return "", errors.New("there is no lab on this machine: `drover-lab up DIR` makes one")
	default:
		return "", fmt.Errorf("there are %d labs on this machine (%s): say which with --lab", len(names), strings.Join(names, ", "))
	}
}

// handle is an opened lab.
type handle struct {
	dir  state.Dir    // the lab's files
	lab  topology.Lab // its machines, networks and addresses
	tree cgroup.Tree  // this machine's cgroup hierarchies
}

// open loads the saved topology of a lab, without locking the lab. An empty name selects the only lab.
func (l Labs) open(name string) (handle, error) {
	if os.Geteuid() != 0 {
		return handle{}, errors.New("drover-lab works on machines, and is not root: run it as root, as in `sudo drover-lab …`")
	}
	name, err := l.Find(name)
	if err != nil {
		return handle{}, err
	}
	h := handle{dir: l.Root.Lab(name)}
	if h.lab, err = h.dir.Load(); err != nil {
		return handle{}, err
	}
	h.tree, err = cgroup.Open()
	return h, err
}

// change opens and locks a lab for a command that modifies it. The parameter what names that command to processes
// that wait for the lock. done releases the lock.
func (l Labs) change(ctx context.Context, name, what string) (h handle, done func(), err error) {
	if h, err = l.open(name); err != nil {
		return h, nil, err
	}
	lock, err := lockfile.Acquire(ctx, h.dir.LockPath(), what, lockPatience)
	if err != nil {
		return h, nil, fmt.Errorf("lab %q: %w", h.lab.Name, err)
	}
	// The lab may have gone or changed while we waited.
	if h.lab, err = h.dir.Load(); err != nil {
		lock.Unlock()
		return h, nil, err
	}
	// Join the lab's cgroup, so that Down can kill any child process that outlives this command.
	if err := h.tree.Enter(machine.WorkGroup(h.lab.Name)); err != nil {
		lock.Unlock()
		return h, nil, err
	}
	return h, func() { lock.Unlock() }, nil
}

func (h handle) power(m topology.Machine) machine.Power {
	return machine.Power{Dir: h.dir, Lab: h.lab, Machine: m, Tree: h.tree}
}

func (h handle) machine(name string) (topology.Machine, error) {
	if m, ok := h.lab.Machine(name); ok {
		return m, nil
	}
	var names []string
	for _, m := range h.lab.Machines {
		names = append(names, m.Name)
	}
	return topology.Machine{}, fmt.Errorf("%q is no machine of lab %q: it has %s", name, h.lab.Name, strings.Join(names, ", "))
}

func (h handle) machines(names []string) ([]topology.Machine, error) {
	var chosen []topology.Machine
	for _, name := range names {
		m, err := h.machine(name)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, m)
	}
	return chosen, nil
}

// each calls do for all machines concurrently, and joins the errors in the order of the machines.
func each(machines []topology.Machine, do func(topology.Machine) error) error {
	errs := make([]error, len(machines))
	var wg sync.WaitGroup
	for i, m := range machines {
		wg.Go(func() { errs[i] = do(m) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Load returns the saved topology of a lab and one of its machines. The lab's background processes use it.
func (l Labs) Load(lab, machine string) (topology.Lab, topology.Machine, error) {
	h := handle{dir: l.Root.Lab(lab)}
	var err error
	if h.lab, err = h.dir.Load(); err != nil {
		return h.lab, topology.Machine{}, err
	}
	m, err := h.machine(machine)
	return h.lab, m, err
}

// Machine is one machine of a lab.
func (l Labs) Machine(lab, machine string) (topology.Machine, error) {
	_, m, err := l.Load(lab, machine)
	return m, err
}

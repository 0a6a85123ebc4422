package engine

import (
	"errors"
	"sync"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// batch groups the file writes of one host to save SSH round trips. The first write is sent immediately. Writes
// that are queued while a command is running are sent together in the next command.
type batch struct {
	mu     sync.Mutex
	due    []*pendingWrite
	active bool // a goroutine is running writeDue
}

// pendingWrite is the change of a FileSet, a resource that is applied only by writing files, waiting in a batch.
type pendingWrite struct {
	node  *node // the change in the plan's dependency graph
	res   resource.FileSet
	files []host.File
	done  chan error // receives the result; has a buffer of 1
}

// write queues the files of a change in its host's batch, and waits until they are written and verified.
func (r *run) write(n *node, res resource.FileSet) error {
	files, err := res.Files(n.change)
	if err != nil {
		return err
	}
	w := &pendingWrite{node: n, res: res, files: files, done: make(chan error, 1)}
	b := r.batches[n.change.ID.Host()]
	b.mu.Lock()
	b.due = append(b.due, w)
	mine := !b.active // no writer is running, so this call starts one
	b.active = true
	b.mu.Unlock()
	if mine {
		r.wg.Go(func() { r.writeDue(b) })
	}
	return <-w.done
}

// writeDue writes the batch's queued files until the queue is empty.
func (r *run) writeDue(b *batch) {
	for {
		b.mu.Lock()
		due := b.due
		b.due = nil
		b.active = len(due) > 0
		b.mu.Unlock()
		if len(due) == 0 {
			return
		}
		r.writeAll(due)
	}
}

// writeAll writes the files of several changes with one command, and verifies them. If the command fails on the
// host, each change is retried separately, so that one bad file does not fail the others.
func (r *run) writeAll(due []*pendingWrite) {
	var scope probe.Scope
	for _, w := range due {
		scope = scope.And(w.res.Scope())
	}
	name := due[0].node.change.ID.Host()
	readBack := r.inlineProbe(name, scope) // reads the files back as part of the write command
	err := r.send(due, readBack)
	var refused *host.ExitError
	if errors.As(err, &refused) && len(due) > 1 {
		for _, w := range due {
			r.writeAll([]*pendingWrite{w})
		}
		return
	}
	if err != nil {
		for _, w := range due {
			w.done <- err
		}
		return
	}
	snap, probed := probeOutput(name, readBack)
	if !probed { // read them back with a separate command
		snap, err = r.Look(r.work, name, scope)
	}
	seen := resource.Observation{Cluster: r.Env.Cluster, Hosts: map[string]probe.Snapshot{name: snap}}
	for _, w := range due {
		if err != nil {
			w.done <- unreadableState(err)
			continue
		}
		have, err := w.res.Observe(r.work, seen)
		w.done <- verify(w.node.change, have, err)
	}
}

// send writes the files of all changes in due, followed by the probe, in one command.
func (r *run) send(due []*pendingWrite, probe *resource.InlineProbe) error {
	var files []host.File
	for _, w := range due {
		files = append(files, w.files...)
	}
	name := due[0].node.change.ID.Host()
	h, err := r.Env.Host(name)
	if err != nil {
		return err
	}
	return resource.Env{InlineProbe: probe}.WriteLast(r.work, h, files...)
}

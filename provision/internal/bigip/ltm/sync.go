package ltm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

// Sync makes the writes that bring a Service closer to what is wanted, and does not wait for monitors
// or connections: see Result.Again. Right after Load it makes no request for a Service that is in
// step. It loads first if that has not been done, and after a failover. A port that is no longer
// listed is deleted as by Remove.
//
// What the device refuses does not stop the other writes. The result is then valid, and the error
// says what was refused. With icontrol.ErrUnavailable, ErrLogin or ErrUntrusted the result is what
// was last known, and other Services will fare no better. After any error, call again later.
func (b *Balancer) Sync(ctx context.Context, service Service) (Result, error) {
	if err := service.validate(); err != nil {
		return Result{}, fmt.Errorf("the Service %s/%s cannot be balanced: %w", service.Namespace, service.Name, err)
	}
	return b.converge(ctx, b.owner.want(service))
}

// Remove deletes what the cluster has for a Service, the virtual servers first and without a drain.
// It returns nil when nothing is left. A pool that a virtual server of others uses stays, and is an
// error. Members that others have added to a pool go with it; their nodes stay.
func (b *Balancer) Remove(ctx context.Context, namespace, name string) error {
	_, err := b.converge(ctx, wanted{key: Key{namespace, name}})
	return err
}

// RemoveAll is Clear, and then syncs the group and saves at once. An error with ErrNotSaved means that all is deleted,
// but can come back with a reboot or a failover.
func (b *Balancer) RemoveAll(ctx context.Context) error {
	err := b.Clear(ctx)
	if err != nil && (b.current() == nil || errors.Is(err, icontrol.ErrUnavailable)) {
		return err
	}
	b.mu.Lock()
	b.backlog.unsaved = true // an earlier process may have ended between its last deletion and the save
	b.mu.Unlock()
	return cmp.Or(err, b.SaveNow(ctx))
}

// Clear deletes all that the cluster has on the active unit. It goes on after what the device refuses. It returns nil
// when it has looked again and found nothing.
func (b *Balancer) Clear(ctx context.Context) error {
	if err := b.Load(ctx); err != nil {
		return err
	}
	var failures []error
	for _, service := range b.Services() {
		err := b.Remove(ctx, service.Namespace, service.Name)
		if err != nil && !icontrol.Refusal(err) {
			return err
		}
		failures = append(failures, err)
	}
	if err := errors.Join(append(failures, b.Load(ctx), b.sweep(ctx, b.current()))...); err != nil {
		return err
	}
	if left := b.Services(); len(left) > 0 {
		return fmt.Errorf("the objects of the Service %s/%s are on the BIG-IP again: stop the cluster's controller first", left[0].Namespace, left[0].Name)
	}
	return nil
}

func (b *Balancer) converge(ctx context.Context, want wanted) (Result, error) {
	if b.current() == nil {
		if err := b.follow(ctx, nil); err != nil {
			return Result{}, err
		}
	}
	b.mu.Lock()
	e := b.entry(want.key)
	e.users++
	b.mu.Unlock()
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		e.users--
	}()
	if err := e.turn.Lock(ctx); err != nil {
		return Result{}, err
	}
	defer e.turn.Unlock()

	first := b.begin(e, want)
	result, err := first.finish(ctx)
	if len(b.units) == 1 || !errors.Is(err, icontrol.ErrUnavailable) {
		return result, err
	}
	if unit, failure := b.active(ctx); failure != nil || unit == first.unit {
		return result, err
	}
	if err := b.follow(ctx, first.unit); err != nil {
		return result, err
	}
	result, err = b.begin(e, want).finish(ctx)
	result.Changes = append(first.changes, result.Changes...)
	return result, err
}

func (b *Balancer) begin(e *entry, want wanted) *run {
	digest := sha256.Sum256(fmt.Appendf(nil, "%v", want.comparable()))
	b.mu.Lock()
	defer b.mu.Unlock()
	r := &run{
		writer: writer{b: b, unit: b.unit}, entry: e, digest: digest, unchanged: e.inStep == digest, loaded: e.loaded,
		doubted: map[ref]bool{}, read: map[ref]time.Time{}, counted: map[ref]bool{}, attempts: map[string]int{},
		situation: situation{
			owner: b.owner, have: objects{}, want: want, options: b.options, timers: e.timers,
			taken: b.others.taken[want.address], failed: map[string]bool{},
		},
	}
	if last := e.unfinished; last != nil && last.digest == digest && last.unit == r.unit {
		r.attempts, r.failed, r.refusals = last.attempts, last.failed, last.refusals
	}
	e.loaded, e.unfinished = false, nil
	maps.Copy(r.have, e.have)
	maps.Copy(r.doubted, e.doubted)
	return r
}

// comparable returns all that is wanted as values that print the same if they are the same.
func (w wanted) comparable() []any {
	all := []any{w.sources, w.kept}
	for _, port := range w.ports {
		all = append(all, port.pool, port.monitor, port.profiles, port.virtual, port.staying)
	}
	return all
}

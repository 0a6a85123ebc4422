package ltm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

// ErrUnfinished is part of the error of a call whose Options.Turn is over. The next call goes on.
const ErrUnfinished = failure("there is more to write")

// ErrAddressTaken is part of the error of Sync if others use the Service's address in a partition that the user cannot see.
const ErrAddressTaken = failure("others use the address on the BIG-IP")

// trusted is for how long one call relies on what it has read itself.
const trusted = time.Second

// writer writes to a unit while that is active.
type writer struct {
	b      *Balancer
	unit   *icontrol.Client
	active time.Time // when the unit last said so
}

func (w *writer) write(ctx context.Context, method, path string, body, into any) error {
	// A standby unit accepts writes, and the next sync discards them.
	if now := w.b.options.Now(); w.active.IsZero() || now.Sub(w.active) > trusted {
		if err := w.b.requireActive(ctx, w.unit); err != nil {
			return err
		}
		w.active = now
	}
	err := w.unit.Write(ctx, method, path, body, into)
	if !icontrol.Refusal(err) {
		w.b.mu.Lock()
		defer w.b.mu.Unlock()
		w.b.backlog.unsaved, w.b.backlog.unsynced = true, true
	}
	return err
}

// run is one call of Sync or Remove on one unit.
type run struct {
	writer
	situation
	entry      *entry
	digest     [32]byte
	unchanged  bool // the Service is the one that was last in step
	loaded     bool // have comes from a Load since the last run
	doubted    map[ref]bool
	read       map[ref]time.Time
	counted    map[ref]bool // pools with connections counted since they were read and a member was closed
	attempts   map[string]int
	freed      []netip.Addr // of deleted members
	refusals   []error
	unfinished bool // its turn is over
	changes    []Change
}

// finish writes until nothing is left that can be written now.
func (r *run) finish(ctx context.Context) (Result, error) {
	err := r.advance(ctx)
	for _, addr := range r.freed {
		if err != nil {
			break
		}
		var deleted bool
		if deleted, err = r.b.deleteNode(ctx, &r.writer, addr); deleted {
			r.changes = append(r.changes, Change{Text: "delete node " + r.owner.fullPath(r.owner.nodeName(addr)), Member: true})
		}
	}
	p := r.plan()
	var failures []error
	for _, failure := range slices.Concat([]error{err}, p.problems, r.refusals) {
		if failure != nil && len(failures) < 5 && !slices.ContainsFunc(failures, func(e error) bool { return e.Error() == failure.Error() }) {
			failures = append(failures, failure)
		}
	}
	if err == nil && r.unfinished {
		failures = append(failures, ErrUnfinished)
	}
	r.b.mu.Lock()
	r.entry.timers, r.entry.doubted = r.timers, r.doubted
	if err == nil && r.unfinished {
		r.entry.unfinished = r
	}
	if len(r.want.ports) == 0 {
		r.entry.inStep = [32]byte{}
	} else if len(failures) == 0 {
		r.entry.inStep = r.digest
	}
	r.b.mu.Unlock()
	return Result{
		State: r.owner.state(r.want.key, r.have), Exists: r.exists(), Again: r.timers.again(r.now), Changes: r.changes, Warnings: p.warnings,
	}, errors.Join(failures...)
}

func (r *run) plan() steps {
	r.now = r.options.Now()
	r.timers = r.track()
	return plan(r.situation)
}

// advance returns an error only if the device cannot be asked. What it refuses is in r.refusals.
func (r *run) advance(ctx context.Context) error {
	if !r.loaded {
		// What the Service waits for may have come about.
		for key := range r.track() {
			r.doubted[ref{kindPool, key.pool}] = true
		}
		for ref, o := range r.have {
			if o.foreign {
				r.doubted[ref] = true
			}
		}
	}
	justRead, began := map[ref]bool{}, r.options.Now()
	for {
		for ref := range r.doubted {
			if err := r.look(ctx, ref); err != nil {
				return err
			}
			justRead[ref] = true
		}
		w, ok := r.plan().next(r.failed)
		if !ok {
			// Nothing is urgent any more. With its connections counted, a drained member may go.
			if counted, err := r.count(ctx); err != nil || !counted {
				return err
			}
			continue
		}
		if r.options.Turn > 0 && len(r.changes) > 0 && r.now.Sub(began) > r.options.Turn {
			r.unfinished = true
			return nil
		}
		for _, ref := range append(w.needs, w.ref) {
			// However slow the device is, what was read since the last write is as new as can be had.
			if _, known := r.have[ref]; known && !justRead[ref] && (r.read[ref].IsZero() || r.now.Sub(r.read[ref]) > trusted) {
				r.doubted[ref] = true
			}
		}
		if len(r.doubted) > 0 {
			continue
		}
		clear(justRead)
		if err := r.attempt(ctx, w); err != nil {
			return err
		}
	}
}

// look reads one object anew.
func (r *run) look(ctx context.Context, ref ref) error {
	var it item
	switch err := r.unit.Get(ctx, r.owner.path(ref)+"?expandSubcollections=true", &it); {
	case errors.Is(err, icontrol.ErrAbsent):
		delete(r.have, ref)
	case err != nil:
		return err
	case it.FullPath != r.owner.fullPath(ref.name):
		return fmt.Errorf("%s: %w: asked for %s, it answers with %q", r.unit.Host(), icontrol.ErrUnavailable, r.describe(ref), it.FullPath)
	default:
		r.have[ref] = it.object(ref.kind, r.owner.mark(r.want.key))
	}
	delete(r.doubted, ref)
	delete(r.counted, ref)
	r.read[ref] = r.options.Now()
	r.publish()
	return nil
}

func (r *run) publish() {
	r.b.mu.Lock()
	defer r.b.mu.Unlock()
	if r.unit == r.b.unit {
		r.b.clock++
		r.entry.have, r.entry.updated, r.entry.loaded = maps.Clone(r.have), r.b.clock, false
	}
}

// attempt makes a write, and notes how it went.
func (r *run) attempt(ctx context.Context, w write) error {
	const attempts = 2
	if r.attempts[w.text]++; r.attempts[w.text] > attempts {
		r.failed[w.text] = true
		r.refusals = append(r.refusals, fmt.Errorf("cannot %s: the BIG-IP accepts the change and does not keep it; see what else changes the object", w.text))
		return nil
	}
	err := r.send(ctx, w)
	if err == nil {
		r.changes = append(r.changes, Change{Text: w.text, Member: w.member.IsValid(), Repair: r.unchanged && !w.drain})
		return nil
	}
	r.doubted[w.ref] = true
	if !icontrol.Refusal(err) {
		return fmt.Errorf("cannot %s: %w", w.text, err)
	}
	if w.ref.kind == kindVirtual && icontrol.Says(err, "0107176c") {
		r.failed[w.text] = true
		r.refusals = append(r.refusals, fmt.Errorf("%w: %s", ErrAddressTaken, r.want.address))
		return nil
	}
	outdated := errors.Is(err, icontrol.ErrExists) || errors.Is(err, icontrol.ErrAbsent)
	if !outdated || r.attempts[w.text] == attempts {
		r.failed[w.text] = true
		if len(w.members) == 0 { // they are added one by one now, which shows the one that is refused
			r.refusals = append(r.refusals, fmt.Errorf("cannot %s: %w", w.text, err))
		}
		return nil
	}
	for _, ref := range w.needs {
		r.doubted[ref] = true
	}
	if errors.Is(err, icontrol.ErrExists) && (w.member.IsValid() || len(w.members) > 0) {
		_, theirs, err := r.owner.readNodes(ctx, r.unit)
		if err != nil {
			return err
		}
		r.b.mu.Lock()
		defer r.b.mu.Unlock()
		r.b.others.nodes = theirs
	}
	return nil
}

func (r *run) send(ctx context.Context, w write) error {
	if w.member.IsValid() {
		return r.sendMember(ctx, w)
	}
	path := r.owner.path(w.ref)
	var body any
	if w.body != nil {
		body = w.body
	}
	if w.method == http.MethodPost {
		path = w.ref.kind.collection()
	}
	if len(w.members) > 0 {
		members := make([]map[string]any, len(w.members))
		for i, addr := range w.members {
			var err error
			if members[i], err = r.memberBody(ctx, addr); err != nil {
				return err
			}
		}
		w.body["members"] = members
	}
	if err := r.write(ctx, w.method, path, body, nil); err != nil {
		return err
	}
	if w.method != http.MethodDelete {
		r.doubted[w.ref] = true // the answer has neither members nor profiles
		return nil
	}
	for _, m := range r.have[w.ref].members {
		r.free(m)
	}
	delete(r.have, w.ref)
	r.publish()
	return nil
}

// sendMember takes the member from the answer: to read a large pool after each write would take long.
func (r *run) sendMember(ctx context.Context, w write) error {
	path := r.owner.path(w.ref) + "/members"
	pool := r.have[w.ref]
	pool.members = slices.Clone(pool.members)
	i := slices.IndexFunc(pool.members, func(m member) bool { return m.fullPath == w.path })
	var answer memberItem
	switch w.method {
	case http.MethodPost:
		body, err := r.memberBody(ctx, w.member)
		if err != nil {
			return err
		}
		if err := r.write(ctx, w.method, path, body, &answer); err != nil {
			return err
		}
		pool.members = append(pool.members, answer.member(r.owner.mark(r.want.key)))
	case http.MethodPatch:
		if err := r.write(ctx, w.method, path+"/"+escape(w.path), w.body, &answer); err != nil {
			return err
		}
		before := pool.members[i]
		if pool.members[i] = answer.member(r.owner.mark(r.want.key)); before.closed() {
			pool.members[i].connections = before.connections // it has got none since they were counted
		} else {
			delete(r.counted, w.ref)
		}
	default:
		if err := r.write(ctx, w.method, path+"/"+escape(w.path), nil, nil); err != nil {
			return err
		}
		r.free(pool.members[i])
		pool.members = slices.Delete(pool.members, i, i+1)
	}
	r.have[w.ref] = pool
	r.publish()
	return nil
}

// free notes that the node of a deleted member may be unused now, if it has the cluster's name.
func (r *run) free(m member) {
	if name, _ := cutPort(m.fullPath); name == r.owner.nodeName(m.addr.Addr()) {
		r.freed = append(r.freed, m.addr.Addr())
	}
}

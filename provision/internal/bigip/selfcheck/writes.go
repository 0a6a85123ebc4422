package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// The members and the clients of the test are in the range that RFC 2544 reserves for tests, so no traffic of others
// reaches or leaves its virtual servers.
func testAddress(last byte) netip.Addr { return netip.AddrFrom4([4]byte{198, 19, 254, last}) }

func member(last byte) ltm.Member {
	return ltm.Member{Addr: netip.AddrPortFrom(testAddress(last), 8080)}
}

func clients(last byte) netip.Prefix { return netip.PrefixFrom(testAddress(last), 30) }

// sync writes r.service.
func (r *run) sync(ctx context.Context) error {
	result, err := r.balancer.Sync(ctx, r.service)
	if r.state = result.State; err == nil && !result.Exists {
		return errors.New("not all virtual servers are there")
	}
	return err
}

// readBack fails unless a new reading leaves nothing to write.
func (r *run) readBack(ctx context.Context) error {
	if err := r.balancer.Load(ctx); err != nil {
		return err
	}
	result, err := r.balancer.Sync(ctx, r.service)
	if err == nil && len(result.Changes) > 0 {
		return fmt.Errorf("it does not read back as it was sent, and drover would again and again %s", result.Changes[0].Text)
	}
	return err
}

// change makes a change, and reads it back. One that fails is taken back, so that later steps stand for themselves.
func (r *run) change(ctx context.Context, what string, edit func(*ltm.Service)) error {
	before := r.service
	r.service.Ports = slices.Clone(before.Ports)
	edit(&r.service)
	err := r.sync(ctx)
	if err == nil {
		err = r.readBack(ctx)
	}
	if err != nil {
		r.service = before
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// place gives the Service the highest address that is free. The controller gives out the lowest.
func (r *run) place(ctx context.Context) error {
	taken := append(r.balancer.Taken(), r.service.Address)
	var hidden []string
	for _, within := range slices.Backward(r.Device.Ranges) {
		for a := within.Last; within.Contains(a) && len(hidden) < 10; a = a.Prev() {
			if slices.Contains(taken, a) {
				continue
			}
			before := r.service.Address
			r.service.Address = a
			err := r.sync(ctx)
			if errors.Is(err, ltm.ErrAddressTaken) {
				r.service.Address, hidden = before, append(hidden, a.String())
				continue
			}
			if r.say("at %s", a); err == nil && len(hidden) > 0 {
				return warn("others use %s in a partition that the user cannot see; the controller skips it too", listing.Short(hidden, 3))
			}
			return err
		}
	}
	return skipped("no address of the services block is free")
}

// makeService makes one that has all that a Service can have, and the longest names.
func (r *run) makeService(ctx context.Context) error {
	members := []ltm.Member{member(1), member(2)}
	r.service = ltm.Service{
		Namespace: "selftest-" + strings.Repeat("n", 54), Name: "selftest-" + strings.Repeat("s", 54),
		SourceRanges: []netip.Prefix{clients(128), clients(132)}, Affinity: time.Hour, IdleTimeout: time.Hour,
		Ports: []ltm.Port{
			{Protocol: ltm.TCP, Port: 80, HTTP: true, Members: members, Monitor: ltm.Monitor{Kind: ltm.MonitorHTTP, Port: 8081, Path: "/a?b=1&c=2"}},
			{Protocol: ltm.UDP, Port: 80, Members: members},
		},
	}
	return r.place(ctx)
}

func (r *run) awaitMonitors(ctx context.Context) error {
	return wait.For(ctx, wait.Condition{What: "each member to be up or down", Limit: waitLimit, Every: 500 * time.Millisecond, Check: func(ctx context.Context) error {
		if err := r.sync(ctx); err != nil {
			return wait.Permanent(err)
		}
		for _, p := range r.state.Ports {
			if i := slices.IndexFunc(p.Members, func(m ltm.MemberState) bool { return !m.Up && !m.Down }); i >= 0 {
				return fmt.Errorf("%s is neither", p.Members[i].Addr)
			}
		}
		return nil
	}}, nil)
}

func (r *run) readCounters(ctx context.Context) error {
	traffic, err := r.balancer.Stats(ctx)
	if err == nil && !traffic[ltm.Key{Namespace: r.service.Namespace, Name: r.service.Name}].HTTP {
		return warn("it reports no requests of a virtual server, so nothing scales by them")
	}
	return err
}

// setMembers gives the first port these members.
func (r *run) setMembers(ctx context.Context, what string, members ...ltm.Member) error {
	return r.change(ctx, what, func(s *ltm.Service) {
		s.Ports[0].Members, s.Ports[0].Unfit = members, []netip.AddrPort{member(3).Addr} // so that it does not serve on for lack of others
	})
}

func (r *run) changeMembers(ctx context.Context) error {
	draining := member(3)
	draining.Draining = true
	if err := r.setMembers(ctx, "adding one", member(1), member(2), member(3)); err != nil {
		return err
	}
	if err := r.setMembers(ctx, "draining it", member(1), member(2), draining); err != nil {
		return err
	}
	if !slices.ContainsFunc(r.state.Ports[0].Members, func(m ltm.MemberState) bool { return m.Addr == draining.Addr && m.Draining && m.Connections == 0 }) {
		return errors.New("a member that was drained is not reported as disabled and without connections")
	}
	if err := r.setMembers(ctx, "enabling it", member(1), member(2), member(3)); err != nil {
		return err
	}
	if err := r.setMembers(ctx, "deleting it", member(1), member(2)); err != nil {
		return err
	}
	return refused("reading the node of a deleted member", r.unit.Get(ctx, r.path("node", r.recorder.prefix+testAddress(3).String()), new(any)), icontrol.ErrAbsent)
}

// othersNode is the name of a node that the balancer takes for one of others.
func (r *run) othersNode() string { return r.recorder.prefix + "by-hand" }

func (r *run) makeOthersNode(ctx context.Context, address netip.Addr) error {
	return r.unit.Write(ctx, http.MethodPost, "tm/ltm/node", map[string]string{"name": r.othersNode(), "partition": r.Device.Partition, "address": address.String()}, nil)
}

func (r *run) provoke(ctx context.Context) error {
	pool := r.state.Ports[0].Pool
	again := map[string]string{"name": pool[strings.LastIndex(pool, "/")+1:], "partition": r.Device.Partition}
	return errors.Join(
		refused("making a pool twice", r.unit.Write(ctx, http.MethodPost, "tm/ltm/pool", again, nil), icontrol.ErrExists),
		refused("making a second node with one address", r.makeOthersNode(ctx, testAddress(1)), icontrol.ErrExists),
		refused("deleting a pool that is used", r.unit.Write(ctx, http.MethodDelete, r.path("pool", pool), nil, nil), icontrol.ErrInUse),
		refused("deleting a node that is used", r.unit.Write(ctx, http.MethodDelete, r.path("node", r.recorder.prefix+testAddress(1).String()), nil, nil), icontrol.ErrInUse),
	)
}

func (r *run) useOthersNode(ctx context.Context) error {
	if err := r.makeOthersNode(ctx, testAddress(4)); err != nil {
		return err
	}
	if err := r.setMembers(ctx, "adding a member there", member(1), member(2), member(4)); err != nil {
		return err
	}
	if err := r.setMembers(ctx, "deleting the member", member(1), member(2)); err != nil {
		return err
	}
	return r.unit.Get(ctx, r.path("node", r.othersNode()), new(any))
}

func (r *run) changeInPlace(ctx context.Context) error {
	monitor := func(kind ltm.MonitorKind) func(*ltm.Service) {
		return func(s *ltm.Service) { s.Ports[0].Monitor = ltm.Monitor{Kind: kind} }
	}
	return errors.Join(
		r.change(ctx, "one source range", func(s *ltm.Service) { s.SourceRanges = []netip.Prefix{clients(136)} }),
		r.change(ctx, "a TCP monitor", monitor(ltm.MonitorTCP)),
		r.change(ctx, "no monitor", monitor(ltm.MonitorNone)),
		r.change(ctx, "no affinity, idle timeout and HTTP", func(s *ltm.Service) { s.Affinity, s.IdleTimeout, s.Ports[0].HTTP = 0, 0, false }),
		r.change(ctx, "no SNAT", func(s *ltm.Service) { s.KeepSource = s.SourceRanges }),
	)
}

func (r *run) keepProfile(ctx context.Context) error {
	const theirs = "/Common/f5-tcp-progressive" // since TMOS 13
	virtual := r.path("virtual", r.state.Ports[0].Virtuals[0])
	if err := r.unit.Write(ctx, http.MethodPatch, virtual, map[string]any{"profiles": []map[string]string{{"name": theirs, "context": "all"}}}, nil); err != nil {
		return err
	}
	if err := r.change(ctx, "a change beside it", func(s *ltm.Service) { s.KeepSource = nil }); err != nil {
		return err
	}
	var profiles struct{ Items []struct{ FullPath string } }
	if err := r.unit.Get(ctx, virtual+"/profiles", &profiles); err != nil {
		return err
	}
	if !slices.Contains(profiles.Items, struct{ FullPath string }{theirs}) {
		return fmt.Errorf("the virtual server should have %s, and has %v", theirs, profiles.Items)
	}
	return nil
}

func (r *run) move(ctx context.Context) error {
	before := r.service.Address
	if err := r.place(ctx); err != nil {
		return err
	}
	return refused("reading the former virtual address", r.unit.Get(ctx, r.path("virtual-address", before.String()), new(any)), icontrol.ErrAbsent)
}

func (r *run) save(ctx context.Context) error {
	err := wait.For(ctx, wait.Condition{What: "the standby unit to have the changes", Limit: waitLimit, Every: 500 * time.Millisecond, Check: func(ctx context.Context) error {
		if err := r.balancer.SaveNow(ctx); err != nil || len(r.clients) == 1 {
			return wait.Permanent(err)
		}
		for _, client := range r.clients {
			pools, err := icontrol.List[struct{ Name string }](ctx, client, "tm/ltm/pool?$select=name")
			if err != nil {
				return err
			}
			if has := slices.ContainsFunc(pools, func(p struct{ Name string }) bool { return strings.HasPrefix(p.Name, r.recorder.prefix) }); has != (len(r.balancer.Services()) > 0) {
				return fmt.Errorf("%s does not have them", client.Host())
			}
		}
		return nil
	}}, nil)
	if errors.Is(err, icontrol.ErrDenied) {
		return warn("%v", err)
	}
	return err
}

// clear removes all objects of the test, and looks again.
func (r *run) clear(ctx context.Context) error {
	if err := r.balancer.Clear(ctx); err != nil {
		return err
	}
	if err := r.unit.Write(ctx, http.MethodDelete, r.path("node", r.othersNode()), nil, nil); err != nil && !errors.Is(err, icontrol.ErrAbsent) {
		return err
	}
	nodes, err := icontrol.List[struct{ Name string }](ctx, r.unit, "tm/ltm/node?$select=name")
	if i := slices.IndexFunc(nodes, func(n struct{ Name string }) bool { return strings.HasPrefix(n.Name, r.recorder.prefix) }); i >= 0 {
		return fmt.Errorf("the node %s is left: delete it", nodes[i].Name)
	}
	if len(r.clients) > 1 && !r.Save && r.service.Address.IsValid() {
		r.say("a pair without automatic sync says that changes are pending, until its next sync")
	}
	return err
}

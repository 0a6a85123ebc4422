package fleettest

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// etcds simulates the membership of an etcd cluster, and its size. It stores no data, so a learner has caught up
// as soon as it runs.
type etcds struct {
	fleet  *Fleet
	lead   atomic.Uint64 // set by MoveLeader; by default the first running voter leads
	space  etcdSpace
	format etcdFormat
	apart  sync.Map // the names of the members whose data differ from the others'
	hashed atomic.Int64
	noHash atomic.Bool // requests for a hash fail

	mu      sync.Mutex
	members []etcdMember
	last    uint64   // the most recently assigned member ID
	changes []string // descriptions of membership changes
	due     int      // changes left until struck is called; 0 is never
	struck  func()   // the test's callback; see StrikeEtcd
}

// etcdMember is one member. host is the machine with its data, or nil before its first start.
type etcdMember struct {
	id      uint64
	name    string
	address string
	learner bool
	host    *Host
}

// peer returns the member's peer URL.
func (m etcdMember) peer() string { return member(m.address, manifests.EtcdPeerPort) }

// member returns the URL of a port of the member at address.
func member(address string, port int) string {
	return "https://" + net.JoinHostPort(address, strconv.Itoa(port))
}

// StopEtcd stops a host's etcd. It does not restart by itself.
func (f *Fleet) StopEtcd(name string) { f.StopFormerEtcd(f.Host(name)) }

// StopFormerEtcd is like StopEtcd, but takes the machine itself. That also works for an old machine whose name
// Fleet.Supplant has given to a new one.
func (f *Fleet) StopFormerEtcd(h *Host) {
	h.Machine.Edit(func(s *hosttest.State) {
		u := s.Units[manifests.EtcdUnit]
		u.Active = false
		s.Units[manifests.EtcdUnit] = u
	})
	h.etcdRuns.Store(false)
}

// holdsEtcd reports whether a host has etcd data. A machine that Fleet.Replace has destroyed (gone) still counts as
// having it.
func (h *Host) holdsEtcd() (holds bool) {
	if h == nil || h.gone.Load() {
		return h != nil
	}
	h.Machine.Edit(func(s *hosttest.State) { _, holds = s.Files[manifests.EtcdDataDir+"/member/wal"] })
	return holds
}

// begin simulates the start of etcd on a host. The caller holds that host's lock, so begin must not access
// other hosts.
func (e *etcds) begin(h *Host, s *hosttest.State) error {
	err := e.format.start(h.Name, s.Files["/opt/drover/etcd/current"].Target)
	if err == nil {
		err = e.start(h, s)
	}
	h.etcdRuns.Store(err == nil)
	return err
}

// start resumes the member on h if h has etcd data. Otherwise h joins with the initial cluster from etcd's
// environment file, which must match the current member list.
func (e *etcds) start(h *Host, s *hosttest.State) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, data := s.Files[manifests.EtcdDataDir+"/member/wal"]
	if data {
		if !slices.ContainsFunc(e.members, func(m etcdMember) bool { return m.host == h }) {
			return errors.New("the member has been permanently removed from the cluster")
		}
		return nil
	}
	env := s.Files[manifests.EtcdJoinPath].Content
	initial := map[string]string{} // member names by peer URL
	for one := range strings.SplitSeq(host.Pairs(env)["ETCD_INITIAL_CLUSTER"], ",") {
		name, peer, _ := strings.Cut(one, "=")
		initial[peer] = name
	}
	if len(e.members) == 0 && strings.Contains(env, "ETCD_INITIAL_CLUSTER_STATE=new\n") {
		e.bootstrap(initial)
	}
	// m.host may be h already, if a full disk has rolled back an earlier start.
	own := slices.IndexFunc(e.members, func(m etcdMember) bool { return m.address == h.Address && (m.host == nil || m.host == h) })
	if own < 0 {
		return errors.New("it has no data, and is no member that has not begun")
	}
	for _, m := range e.members {
		if initial[m.peer()] == "" || len(initial) != len(e.members) || initial[e.members[own].peer()] != h.Name {
			return fmt.Errorf("member count is unequal, or another: %v of %v", initial, e.members)
		}
	}
	e.members[own].name, e.members[own].host = h.Name, h
	return s.MakeDirs(manifests.EtcdDataDir + "/member/wal")
}

// bootstrap creates the initial members.
func (e *etcds) bootstrap(initial map[string]string) {
	for _, h := range e.fleet.Hosts[:e.fleet.conf.Masters] {
		if name := initial[member(h.Address, manifests.EtcdPeerPort)]; name != "" {
			e.last++
			e.members = append(e.members, etcdMember{id: e.last, name: name, address: h.Address})
		}
	}
}

// quorum returns the leader, and whether a majority of the voters is running.
func (e *etcds) quorum(members []etcdMember) (leader uint64, ok bool) {
	voters, run := 0, 0
	for _, m := range members {
		if m.learner {
			continue
		}
		voters++
		if m.host != nil && !m.host.gone.Load() && m.host.etcdRuns.Load() {
			run++
			if leader == 0 || m.id == e.lead.Load() {
				leader = m.id
			}
		}
	}
	return leader, voters > 0 && run > voters/2
}

func (e *etcds) list() []etcdMember {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.members)
}

// EtcdMembers returns the sorted member names. Learners appear as "NAME (learner)".
func (f *Fleet) EtcdMembers() []string {
	var out []string
	for _, m := range f.etcds.list() {
		name := m.name
		if m.learner {
			name += " (learner)"
		}
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}

// EtcdChanges describes the membership changes so far.
func (f *Fleet) EtcdChanges() []string {
	f.etcds.mu.Lock()
	defer f.etcds.mu.Unlock()
	return slices.Clone(f.etcds.changes)
}

// StrikeEtcd calls do after the n-th membership change from now has taken effect. The client gets
// no response to that change.
func (f *Fleet) StrikeEtcd(n int, do func()) {
	f.etcds.mu.Lock()
	defer f.etcds.mu.Unlock()
	f.etcds.due, f.etcds.struck = n, do
}

// changed applies the membership change do and logs it as what. It returns an error without a quorum, and fails the
// test if the change breaks the quorum. strike is the callback of StrikeEtcd if that is now due, or nil.
func (e *etcds) changed(what string, do func(members []etcdMember) ([]etcdMember, error)) (strike func(), err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, ok := e.quorum(e.members); !ok {
		return nil, rpctypes.ErrGRPCTimeout
	}
	next, err := do(slices.Clone(e.members))
	if err != nil {
		return nil, err
	}
	if _, ok := e.quorum(next); !ok {
		e.fleet.tb.Errorf("fleettest: %s costs etcd its quorum", what)
	}
	e.members = next
	e.changes = append(e.changes, what)
	if e.due > 0 {
		if e.due--; e.due == 0 {
			return e.struck, nil
		}
	}
	return nil, nil
}

func (e *etcds) name(id uint64) string {
	for _, m := range e.list() {
		if m.id == id {
			return m.name
		}
	}
	return ""
}

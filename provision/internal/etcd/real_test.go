package etcd

import (
	"context"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/etcd/etcdtest"
	"github.com/droverctl/drover/provision/internal/wait"
)

// cluster is a real etcd cluster with a client. Its connections are counted.
type cluster struct {
	*Client
	binary  string
	dir     string
	ca      *etcdtest.CA
	members []*etcdtest.Member
	mu      sync.Mutex
	dialled map[string]int
}

// start starts a cluster with the given members.
func start(t *testing.T, names ...string) *cluster {
	t.Helper()
	binary := tiertest.Component(t, "etcd", "etcd")
	cl := &cluster{binary: binary, dir: t.TempDir(), dialled: map[string]int{}}
	var err error
	if cl.ca, err = etcdtest.NewCA("test"); err != nil {
		t.Fatal(err)
	}
	var endpoints []string
	for _, name := range names {
		m := cl.prepare(t, name)
		cl.members = append(cl.members, m)
		endpoints = append(endpoints, m.URL)
	}
	for _, m := range cl.members {
		cl.run(t, m, "new", cl.members...)
	}
	for _, m := range cl.members {
		if err := m.Ready(); err != nil {
			t.Fatal(err)
		}
	}
	pair, err := cl.ca.Issue(pkix.Name{CommonName: "drover"})
	if err != nil {
		t.Fatal(err)
	}
	cl.Client, err = Connect(Config{Endpoints: endpoints, CA: cl.ca.PEM, Cert: pair.Cert, Key: pair.Key, Dial: cl.dial, Timeout: 3 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return cl
}

func (cl *cluster) prepare(t *testing.T, name string) *etcdtest.Member {
	t.Helper()
	m, err := etcdtest.NewMember(cl.dir, name, cl.ca)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (cl *cluster) run(t *testing.T, m *etcdtest.Member, state string, all ...*etcdtest.Member) {
	t.Helper()
	if err := m.Start(cl.binary, state, all...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Stop)
}

func (cl *cluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	cl.mu.Lock()
	cl.dialled[addr]++
	cl.mu.Unlock()
	var d net.Dialer
	return d.DialContext(ctx, network, addr)
}

func eventually(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	err := wait.For(t.Context(), wait.Condition{What: what, Limit: 30 * time.Second, Every: 200 * time.Millisecond, Check: check}, nil)
	if err != nil {
		t.Fatal(err)
	}
}

func names(s Status) []string {
	var out []string
	for _, m := range s.Members {
		out = append(out, m.String())
	}
	return out
}

func TestStatusOfThree(t *testing.T) {
	cl := start(t, "m1", "m2", "m3")
	eventually(t, "the cluster to be well", cl.healthy)
	s, err := cl.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := names(s); !slices.Equal(got, []string{"m1", "m2", "m3"}) {
		t.Fatalf("members %q", got)
	}
	leaders := 0
	for _, m := range s.Members {
		if m.Leader {
			leaders++
		}
		if m.RaftIndex == 0 || m.DBSize == 0 || m.Version == "" || m.ClusterID == 0 || m.Learner {
			t.Errorf("%+v", m)
		}
		if cl.dialled[strings.TrimPrefix(m.ClientURLs[0], "https://")] == 0 {
			t.Errorf("%s was not reached through the dialer", m)
		}
	}
	if leaders != 1 {
		t.Errorf("%d leaders", leaders)
	}

	raiseAlarm(t, cl, s.Members[0])
	eventually(t, "the alarm to show", func(ctx context.Context) error {
		var unhealthy *UnhealthyError
		if err := cl.healthy(ctx); !errors.As(err, &unhealthy) || !slices.Equal(unhealthy.Trouble, []string{"m1 raises NOSPACE"}) {
			return errors.Join(errors.New("not so"), err)
		}
		return nil
	})

	// Without a quorum, the members and their numbers are still returned.
	cl.members[0].Stop()
	eventually(t, "m1 to be missed", func(ctx context.Context) error {
		return says(cl.healthy(ctx), "2 of 3 members answer; quorum is 2: m1 does not answer")
	})
	if err := cl.Remove(t.Context(), s.Members[1].ID); !isQuorum(err) {
		t.Errorf("removing a live one of the last two: %v", err)
	}
	cl.members[1].Stop()
	eventually(t, "the quorum to be lost", func(ctx context.Context) error { return says(cl.healthy(ctx), "0 of 3 members answer; quorum is 2") })
	if s, err := cl.Status(t.Context()); err != nil || s.Quorum().Has() || s.ReadErr == nil {
		t.Errorf("%+v %v", s, err)
	}
	var unhealthy *UnhealthyError
	if _, err := cl.AddLearner(t.Context(), "https://127.0.0.1:1"); !errors.As(err, &unhealthy) {
		t.Errorf("added to a cluster without a quorum: %v", err)
	}
	cl.members[2].Stop()
	if err := cl.healthy(t.Context()); err == nil || errors.As(err, &unhealthy) {
		t.Errorf("no member is running, but the error is %v", err)
	}
}

// raiseAlarm sets the alarm of a member that is out of space.
func raiseAlarm(t *testing.T, cl *cluster, m MemberStatus) {
	t.Helper()
	one, err := cl.open(m.ClientURLs[0])
	if err != nil {
		t.Fatal(err)
	}
	defer one.Close()
	_, err = etcdserverpb.NewMaintenanceClient(one.ActiveConnection()).Alarm(t.Context(), &etcdserverpb.AlarmRequest{
		Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: m.ID, Alarm: etcdserverpb.AlarmType_NOSPACE})
	if err != nil {
		t.Fatal(err)
	}
}

func says(err error, want string) error {
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		return errors.Join(errors.New("not what was expected"), err)
	}
	return nil
}

func isQuorum(err error) bool {
	var q *QuorumError
	return errors.As(err, &q)
}

func TestMembersComeAndGo(t *testing.T) {
	cl := start(t, "m1")
	eventually(t, "m1 to be well", cl.healthy)
	m1 := cl.members[0]
	m2 := cl.prepare(t, "m2")

	added, err := cl.AddLearner(t.Context(), m2.Peer)
	if err != nil {
		t.Fatal(err)
	}
	again, err := cl.AddLearner(t.Context(), m2.Peer)
	if err != nil || again.ID != added.ID || !again.Learner {
		t.Errorf("adding again: %+v, %v", again, err)
	}
	if err := cl.Promote(t.Context(), added.ID); !isQuorum(err) || !strings.HasSuffix(err.Error(), "afterwards 1 of 2 members answers; quorum is 2") {
		t.Errorf("promoted a member that never started: %v", err)
	}
	if err := says(cl.healthy(t.Context()), "1 of 1 member answers; quorum is 1: "+added.String()+" does not answer: it has not started"); err != nil {
		t.Error(err)
	}

	cl.run(t, m2, "existing", m1, m2)
	eventually(t, "m2 to be promoted", func(ctx context.Context) error { return cl.Promote(ctx, added.ID) })
	if err := cl.Promote(t.Context(), added.ID); err != nil {
		t.Errorf("promoting again: %v", err)
	}
	eventually(t, "both to be well", cl.healthy)
	s, err := cl.Status(t.Context())
	if err != nil || s.Quorum() != (Quorum{Voters: 2, Answers: 2}) {
		t.Fatalf("%s, %v", s.Quorum(), err)
	}

	if err := cl.Remove(t.Context(), added.ID); err != nil && !errors.Is(err, ErrUnstable) {
		t.Fatal(err)
	}
	eventually(t, "m2 to be removed", func(ctx context.Context) error { return cl.Remove(ctx, added.ID) })
	if err := cl.Remove(t.Context(), added.ID); err != nil {
		t.Errorf("removing what is gone: %v", err)
	}
	eventually(t, "m1 to be alone and well", cl.healthy)
	members, err := cl.Members(t.Context())
	if err != nil || len(members) != 1 || members[0].Name != "m1" {
		t.Fatalf("%v, %v", members, err)
	}
	if err := cl.Remove(t.Context(), members[0].ID); !isQuorum(err) || !strings.Contains(err.Error(), "removing m1 would cost the quorum") {
		t.Errorf("removing the last: %v", err)
	}
}

// One member becomes three, and the first one is replaced, as drover does it. The endpoints include
// members that have not started. A writer must never fail.
func TestOneBecomesThreeAndTheFirstIsReplaced(t *testing.T) {
	cl := start(t, "m1")
	eventually(t, "m1 to be well", cl.healthy)
	m1, m2, m3 := cl.members[0], cl.prepare(t, "m2"), cl.prepare(t, "m3")
	cl.reach(t, m1, m2, m3)
	stop := cl.keepWriting(t)

	cl.join(t, m2, m1, m2)
	cl.join(t, m3, m1, m2, m3)
	eventually(t, "three to be well", cl.healthy)
	s, err := cl.Status(t.Context())
	if err != nil || s.Quorum().Voters != 3 {
		t.Fatalf("%s, %v", s.Quorum(), err)
	}

	// Another machine replaces the first one.
	m1.Stop()
	eventually(t, "m1 to be missed", func(ctx context.Context) error {
		return says(cl.healthy(ctx), "2 of 3 members answer; quorum is 2: m1 does not answer")
	})
	if err := cl.Remove(t.Context(), s.Members[1].ID); !isQuorum(err) || !strings.Contains(err.Error(), "removing m2 would cost the quorum: afterwards 1 of 2 members answers; quorum is 2") {
		t.Errorf("removing a live one while one is dead: %v", err)
	}
	eventually(t, "m1 to be removed", func(ctx context.Context) error { return cl.Remove(ctx, s.Members[0].ID) })
	again, err := etcdtest.NewMember(t.TempDir(), "m1", cl.ca)
	if err != nil {
		t.Fatal(err)
	}
	again.URL, again.Peer = m1.URL, m1.Peer // the same address
	cl.join(t, again, again, m2, m3)
	stop()

	members, err := cl.Agreed(t.Context())
	if err != nil || len(members) != 3 {
		t.Fatalf("%v, %v", members, err)
	}
	for i, name := range []string{"m1", "m2", "m3"} {
		if m := members[i]; m.Name != name || m.Learner || name == "m1" && m.ID == s.Members[0].ID {
			t.Errorf("%+v", m)
		}
	}
	eventually(t, "all to be well", cl.healthy)
}

// Three members become one. The leader is always removed first and moves the leadership before.
// Writers do not notice, and the last member leads at the end.
func TestThreeBecomeOne(t *testing.T) {
	cl := start(t, "m1", "m2", "m3")
	eventually(t, "all to be well", cl.healthy)
	stop := cl.keepWriting(t)
	var all []uint64
	s, err := cl.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range s.Members {
		all = append(all, m.ID)
	}
	leader := func() MemberStatus {
		var found MemberStatus
		eventually(t, "a leader", func(ctx context.Context) error {
			s, err := cl.Status(ctx)
			for _, m := range s.Members {
				if m.Leader {
					found = m
					return nil
				}
			}
			return errors.Join(errors.New("none"), err)
		})
		return found
	}
	one := leader()
	stays := all[0]
	if stays == one.ID {
		stays = all[1]
	}
	var third uint64
	for _, id := range all {
		if id != one.ID && id != stays {
			third = id
		}
	}
	err = cl.MoveLeader(t.Context(), one.ID, stays, third)
	if leader().ID == one.ID && (err == nil || !strings.Contains(err.Error(), "no other voting member")) {
		t.Errorf("without another member: %v", err)
	}
	for _, id := range []uint64{one.ID, third} {
		// A member that is behind does not take over in time; retry.
		eventually(t, "another to lead", func(ctx context.Context) error {
			err := cl.MoveLeader(ctx, id, third)
			if got := leader().ID; err == nil && got == id {
				err = fmt.Errorf("%016x still leads", id)
			}
			return err
		})
		eventually(t, "one to be removed", func(ctx context.Context) error { return cl.Remove(ctx, id) })
	}
	stop()
	eventually(t, "the one that stays to know that it is alone", func(ctx context.Context) error {
		members, err := cl.Agreed(ctx)
		if err == nil && (len(members) != 1 || members[0].ID != stays) {
			err = fmt.Errorf("%v", members)
		}
		return err
	})
	if got := leader().ID; got != stays {
		t.Errorf("%016x leads", got)
	}
}

// reach sets the endpoints of the client, whether or not they run.
func (cl *cluster) reach(t *testing.T, members ...*etcdtest.Member) {
	t.Helper()
	config := cl.Client.config
	config.Endpoints = nil
	for _, m := range members {
		config.Endpoints = append(config.Endpoints, m.URL)
	}
	client, err := Connect(config)
	if err != nil {
		t.Fatal(err)
	}
	cl.Client.Close()
	cl.Client = client
}

// join adds a member, starts and promotes it. all are the members afterwards.
func (cl *cluster) join(t *testing.T, m *etcdtest.Member, all ...*etcdtest.Member) {
	t.Helper()
	var added Member
	eventually(t, m.Name+" to be added", func(ctx context.Context) (err error) {
		added, err = cl.AddLearner(ctx, m.Peer)
		return err
	})
	cl.run(t, m, "existing", all...)
	for range 20 { // the learner refuses requests and is skipped
		if _, err := cl.Members(t.Context()); err != nil {
			t.Errorf("while %s is a learner: %v", m.Name, err)
		}
	}
	eventually(t, m.Name+" to be promoted", func(ctx context.Context) error { return cl.Promote(ctx, added.ID) })
}

// keepWriting writes all the time through any member that answers. The returned function stops it
// and fails the test if no write succeeded for longer than an election takes.
func (cl *cluster) keepWriting(t *testing.T) func() {
	t.Helper()
	client, err := Connect(cl.Client.config)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	var slowest time.Duration
	go func() {
		defer close(done)
		last := time.Now()
		for ctx.Err() == nil {
			one, stop := context.WithTimeout(ctx, 500*time.Millisecond)
			if _, err := client.all.Put(one, "k", "v"); err == nil {
				last = time.Now()
			}
			stop()
			slowest = max(slowest, time.Since(last))
		}
	}()
	return func() {
		cancel()
		<-done
		client.Close()
		t.Logf("longest without a write: %s", slowest)
		if slowest > 15*time.Second { // an election takes one second, but more on a busy machine
			t.Errorf("%s without a write", slowest)
		}
	}
}

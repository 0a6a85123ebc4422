package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

// MemberStatus is the status of one member.
type MemberStatus struct {
	Member
	// Err says why the status could not be read. The fields below are then empty.
	Err error

	ClusterID   uint64
	Version     string
	Storage     Storage
	Leader      bool   // it is the leader
	LeaderID    uint64 // 0 if it knows no leader
	RaftTerm    uint64
	RaftIndex   uint64
	RaftApplied uint64
	DBSize      int64         // bytes on disk
	DBInUse     int64         // bytes in use; a defragmentation frees the rest
	DBQuota     int64         // bytes at which etcd raises NOSPACE
	Alarms      []string      // "NOSPACE", "CORRUPT"
	Took        time.Duration // how long the status request took
}

// Answers reports whether the member answers and has a leader.
func (m MemberStatus) Answers() bool { return m.Err == nil && m.LeaderID != 0 }

// Trouble says what is wrong with the member. It is empty if nothing is.
func (m MemberStatus) Trouble() string {
	switch {
	case m.Err != nil:
		return "does not answer: " + m.Err.Error()
	case m.LeaderID == 0:
		return "has no leader"
	case len(m.Alarms) > 0:
		return "raises " + strings.Join(m.Alarms, " and ")
	}
	return ""
}

// Status is the status of the cluster.
type Status struct {
	Members []MemberStatus // sorted by name
	// ReadErr is the error of a linearizable test read, which only succeeds with a quorum.
	ReadErr error
}

// Status queries all members at once. It returns an error if it cannot read the member list.
func (c *Client) Status(ctx context.Context) (Status, error) {
	members, err := c.Members(ctx)
	if err != nil {
		return Status{}, err
	}
	s := Status{Members: make([]MemberStatus, len(members))}
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() { s.Members[i] = c.memberStatus(ctx, m) })
	}
	wg.Wait()
	s.ReadErr = c.readThroughQuorum(ctx, s)
	return s, nil
}

// readThroughQuorum reads a key that need not exist. This requires a leader with a quorum. Learners
// refuse such reads, so only voting members are asked.
func (c *Client) readThroughQuorum(ctx context.Context, s Status) error {
	voters := s.voters()
	if len(voters) == 0 {
		return errors.New("etcd: no member answers")
	}
	client, err := c.open(voters...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	if _, err := client.Get(ctx, "health"); err != nil {
		return fmt.Errorf("etcd: read through the quorum: %w", client.cause(err))
	}
	return nil
}

// voters returns the URLs of the voting members that answer.
func (s Status) voters() []string {
	var out []string
	for _, m := range s.Members {
		if m.Answers() && !m.Learner {
			out = append(out, m.ClientURLs[0])
		}
	}
	return out
}

// memberStatus reads the status of m through m's own client URL, and checks that no other member answered.
func (c *Client) memberStatus(ctx context.Context, m Member) MemberStatus {
	out := MemberStatus{Member: m}
	if len(m.ClientURLs) == 0 {
		out.Err = errors.New("it has not started")
		return out
	}
	start := time.Now()
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	one, err := c.open(m.ClientURLs[0])
	if err != nil {
		out.Err = err
		return out
	}
	defer one.Close()
	st, err := one.Status(ctx, m.ClientURLs[0])
	if err != nil {
		out.Err = one.cause(err)
		return out
	}
	if st.Header.MemberId != m.ID {
		out.Err = fmt.Errorf("%s is answered by the member %016x, not %016x", m.ClientURLs[0], st.Header.MemberId, m.ID)
		return out
	}
	out.ClusterID, out.Storage = st.Header.ClusterId, Storage{st.StorageVersion, st.DowngradeInfo.GetEnabled()}
	out.Version, out.LeaderID, out.Leader = st.Version, st.Leader, st.Leader == m.ID
	out.RaftTerm, out.RaftIndex, out.RaftApplied = st.RaftTerm, st.RaftIndex, st.RaftAppliedIndex
	out.DBSize, out.DBInUse, out.DBQuota = st.DbSize, st.DbSizeInUse, st.DbSizeQuota
	out.Alarms = alarms(m.ID, st.Errors)
	out.Took = time.Since(start)
	return out
}

// alarms extracts a member's alarms from the errors in its status, such as "memberID:1 alarm:NOSPACE ". etcd's
// AlarmList call is not used, because it needs a quorum.
func alarms(id uint64, errs []string) []string {
	var out []string
	for _, e := range errs {
		var of uint64
		var what string
		if n, _ := fmt.Sscanf(e, "memberID:%d alarm:%s", &of, &what); n == 2 && of == id {
			out = append(out, what)
		}
	}
	return out
}

package fleettest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/droverctl/drover/manifests"
)

// etcd is a fake gRPC server for one member of the etcd cluster that tests simulate.
type etcd struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedKVServer
	*etcds       // the membership, shared by all members
	host   *Host // the machine that this member runs on
}

// newEtcd returns the handler of a member's client port: gRPC and the health endpoint.
func newEtcd(f *Fleet, h *Host) http.Handler {
	calls, one := grpc.NewServer(), &etcd{etcds: f.etcds, host: h}
	pb.RegisterClusterServer(calls, one)
	pb.RegisterMaintenanceServer(calls, one)
	pb.RegisterKVServer(calls, one)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			calls.ServeHTTP(w, r)
			return
		}
		if _, ok := f.etcds.quorum(f.etcds.list()); !ok {
			_, _ = w.Write([]byte(`{"health":"false","reason":"RAFT NO LEADER"}`))
			return
		}
		if f.etcds.space.full() && r.URL.Query().Get("exclude") != "NOSPACE" {
			_, _ = w.Write([]byte(`{"health":"false","reason":"ALARM NOSPACE"}`))
			return
		}
		_, _ = w.Write([]byte(`{"health":"true"}`))
	})
}

func (e *etcd) header() *pb.ResponseHeader {
	h := &pb.ResponseHeader{ClusterId: 1, Revision: 1}
	for _, m := range e.list() {
		if m.host == e.host {
			h.MemberId = m.id
		}
	}
	return h
}

// learner reports whether this member is a learner.
func (e *etcd) learner() bool {
	return slices.ContainsFunc(e.list(), func(m etcdMember) bool { return m.host == e.host && m.learner })
}

// MemberList lists the members.
func (e *etcd) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if e.learner() {
		return nil, rpctypes.ErrGRPCNotSupportedForLearner
	}
	out := &pb.MemberListResponse{Header: e.header()}
	for _, m := range e.list() {
		one := &pb.Member{ID: m.id, IsLearner: m.learner, PeerURLs: []string{m.peer()}}
		if m.host.holdsEtcd() { // as in etcd, a member that has never started has no name and no client URLs
			one.Name = m.name
			one.ClientURLs = []string{member(m.address, manifests.EtcdClientPort)}
		}
		out.Members = append(out.Members, one)
	}
	return out, nil
}

// Status returns this member's status.
func (e *etcd) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	leader, ok := e.quorum(e.list())
	if !ok {
		leader = 0
	}
	s := &pb.StatusResponse{Header: e.header(), Leader: leader, RaftTerm: 2, RaftIndex: 9, RaftAppliedIndex: 9, IsLearner: e.learner()}
	return e.space.describe(e.format.describe(e.host.Name, s)), nil
}

// Range simulates a read: it needs a quorum unless it is serializable, and returns no keys but a Secret.
func (e *etcd) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if _, ok := e.quorum(e.list()); !ok && !r.Serializable {
		return nil, rpctypes.ErrGRPCTimeout
	}
	return &pb.RangeResponse{Header: e.header(), Kvs: e.host.storedSecrets(string(r.Key))}, nil
}

// HashKV returns the same hash on all members, except those of PartEtcd.
func (e *etcd) HashKV(context.Context, *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	if e.learner() {
		return nil, rpctypes.ErrGRPCNotSupportedForLearner
	}
	if e.hashed.Add(1); e.noHash.Load() {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	out := &pb.HashKVResponse{Header: e.header(), Hash: 7, CompactRevision: -1, HashRevision: 1}
	if _, apart := e.apart.Load(e.host.Name); apart {
		out.Hash++
	}
	return out, nil
}

// PartEtcd gives a master's member other data than the rest, for good.
func (f *Fleet) PartEtcd(name string) { f.etcds.apart.Store(name, true) }

// FailEtcdHashes sets whether all members refuse to hash their data.
func (f *Fleet) FailEtcdHashes(fail bool) { f.etcds.noHash.Store(fail) }

// EtcdHashes returns how many hashes the members were asked for.
func (f *Fleet) EtcdHashes() int64 { return f.etcds.hashed.Load() }

// change applies a membership change. It returns an error if there is no quorum, and fails the test if the
// change breaks the quorum. If the test has scheduled a fault for this change (strike), change triggers it
// and withholds the response until the request is canceled.
func (e *etcd) change(ctx context.Context, what string, do func(members []etcdMember) ([]etcdMember, error)) error {
	strike, err := e.changed(what, do)
	if strike != nil {
		strike()
		<-ctx.Done()
	}
	return err
}

// MemberAdd adds a learner, one at a time.
func (e *etcd) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	u, err := url.Parse(r.PeerURLs[0])
	if err != nil || !r.IsLearner {
		return nil, rpctypes.ErrGRPCMemberBadURLs
	}
	var id uint64
	err = e.change(ctx, "add "+u.Hostname(), func(members []etcdMember) ([]etcdMember, error) {
		for _, m := range members {
			switch {
			case m.address == u.Hostname():
				return nil, rpctypes.ErrGRPCPeerURLExist
			case m.learner:
				return nil, rpctypes.ErrGRPCTooManyLearners
			}
		}
		e.last++
		id = e.last
		return append(members, etcdMember{id: id, address: u.Hostname(), learner: true}), nil
	})
	if err != nil {
		return nil, err
	}
	return &pb.MemberAddResponse{Header: e.header(), Member: &pb.Member{ID: id, PeerURLs: r.PeerURLs, IsLearner: true}}, nil
}

// MemberPromote makes a running learner a voter.
func (e *etcd) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	return &pb.MemberPromoteResponse{Header: e.header()}, e.change(ctx, fmt.Sprint("promote ", e.name(r.ID)), func(members []etcdMember) ([]etcdMember, error) {
		i := slices.IndexFunc(members, func(m etcdMember) bool { return m.id == r.ID })
		switch {
		case i < 0:
			return nil, rpctypes.ErrGRPCMemberNotFound
		case !members[i].learner:
			return nil, rpctypes.ErrGRPCMemberNotLearner
		case members[i].host == nil || !members[i].host.etcdRuns.Load():
			return nil, rpctypes.ErrGRPCLearnerNotReady
		}
		members[i].learner = false
		return members, nil
	})
}

// MoveLeader transfers leadership. Only the leader accepts it.
func (e *etcd) MoveLeader(_ context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	header := e.header()
	e.mu.Lock()
	defer e.mu.Unlock()
	leader, _ := e.quorum(e.members)
	i := slices.IndexFunc(e.members, func(m etcdMember) bool { return m.id == r.TargetID })
	switch {
	case leader != header.MemberId:
		return nil, rpctypes.ErrGRPCNotLeader
	case i < 0 || e.members[i].learner:
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	}
	e.lead.Store(r.TargetID)
	return &pb.MoveLeaderResponse{Header: header}, nil
}

// MemberRemove removes a member and stops it. Removing the leader fails the test.
func (e *etcd) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	return &pb.MemberRemoveResponse{Header: e.header()}, e.change(ctx, fmt.Sprint("remove ", e.name(r.ID)), func(members []etcdMember) ([]etcdMember, error) {
		i := slices.IndexFunc(members, func(m etcdMember) bool { return m.id == r.ID })
		if i < 0 {
			return nil, rpctypes.ErrGRPCMemberNotFound
		}
		if leader, _ := e.quorum(members); leader == r.ID {
			e.fleet.tb.Errorf("fleettest: %s is removed while it leads", members[i].name)
		}
		if h := members[i].host; h != nil {
			h.etcdRuns.Store(false)
		}
		return slices.Delete(members, i, i+1), nil
	})
}

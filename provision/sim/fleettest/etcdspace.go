package fleettest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// EtcdQuota is the quota of every member, in bytes.
const EtcdQuota = 8 << 30

// etcdSpace simulates the sizes of the members' databases, and their alarms. Its writes are logged and struck like
// changes of membership.
type etcdSpace struct {
	mu      sync.Mutex
	objects int64            // bytes that no compaction frees
	history int64            // bytes
	files   map[uint64]int64 // bytes by member; a missing member has an empty database
	alarms  []*pb.AlarmMember
}

// emptyDatabase is the size in bytes of a database without objects.
const emptyDatabase = 1 << 20

// FillEtcd fills the members' databases with objects and history, in bytes. The first member raises the alarms.
func (f *Fleet) FillEtcd(objects, history int64, alarms ...pb.AlarmType) {
	members, s := f.etcds.list(), &f.etcds.space
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects, s.history, s.files, s.alarms = objects, history, map[uint64]int64{}, nil
	for _, m := range members {
		s.files[m.id] = objects + history
	}
	for _, a := range alarms {
		s.alarms = append(s.alarms, &pb.AlarmMember{MemberID: members[0].id, Alarm: a})
	}
}

// describe adds the sizes and alarms to the status of a member.
func (s *etcdSpace) describe(r *pb.StatusResponse) *pb.StatusResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.DbSize, r.DbSizeInUse, r.DbSizeQuota = emptyDatabase+s.files[r.Header.MemberId], emptyDatabase+s.objects+s.history, EtcdQuota
	for _, a := range s.alarms {
		r.Errors = append(r.Errors, a.String())
	}
	return r
}

// full reports whether NOSPACE is raised.
func (s *etcdSpace) full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.alarms, func(a *pb.AlarmMember) bool { return a.Alarm == pb.AlarmType_NOSPACE })
}

// write calls do as a change that leaves the members as they are.
func (e *etcd) write(ctx context.Context, what string, do func(s *etcdSpace)) error {
	return e.change(ctx, what, func(members []etcdMember) ([]etcdMember, error) {
		e.space.mu.Lock()
		defer e.space.mu.Unlock()
		do(&e.space)
		return members, nil
	})
}

// Compact drops the history.
func (e *etcd) Compact(ctx context.Context, _ *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	return &pb.CompactionResponse{Header: e.header()}, e.write(ctx, "compact", func(s *etcdSpace) { s.history = 0 })
}

// Defragment shrinks this member's file to what is in use.
func (e *etcd) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	id := e.header().MemberId
	return &pb.DefragmentResponse{}, e.write(ctx, "defragment "+e.host.Name, func(s *etcdSpace) {
		if s.files != nil {
			s.files[id] = s.objects + s.history
		}
	})
}

// Alarm lists the alarms, or clears one.
func (e *etcd) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if r.Action == pb.AlarmRequest_DEACTIVATE {
		return &pb.AlarmResponse{}, e.write(ctx, fmt.Sprint("clear ", r.Alarm), func(s *etcdSpace) {
			s.alarms = slices.DeleteFunc(s.alarms, func(a *pb.AlarmMember) bool { return a.MemberID == r.MemberID && a.Alarm == r.Alarm })
		})
	}
	e.space.mu.Lock()
	defer e.space.mu.Unlock()
	return &pb.AlarmResponse{Alarms: slices.Clone(e.space.alarms)}, nil
}

// Put stores nothing. It fails while NOSPACE is raised.
func (e *etcd) Put(ctx context.Context, _ *pb.PutRequest) (*pb.PutResponse, error) {
	if e.space.full() {
		return nil, rpctypes.ErrGRPCNoSpace
	}
	return &pb.PutResponse{Header: e.header()}, e.write(ctx, "put", func(*etcdSpace) {})
}

// DeleteRange deletes nothing.
func (e *etcd) DeleteRange(ctx context.Context, _ *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	return &pb.DeleteRangeResponse{Header: e.header()}, e.write(ctx, "delete", func(*etcdSpace) {})
}

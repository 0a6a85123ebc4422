package fleettest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/mod/semver"
)

// etcdFormat simulates the format of etcd's data. It follows the members once all run a newer minor version. An earlier
// one then only starts after a downgrade was enabled.
type etcdFormat struct {
	mu sync.Mutex
	formatState
}

type formatState struct {
	runs        map[string]string // the version with which each host's etcd was last started
	minor       string            // of the data, as "v3.6"; empty until the first start
	downgrading bool
}

func (f *etcdFormat) save() formatState {
	f.mu.Lock()
	defer f.mu.Unlock()
	return formatState{maps.Clone(f.runs), f.minor, f.downgrading}
}

func (f *etcdFormat) restore(s formatState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.formatState = formatState{maps.Clone(s.runs), s.minor, s.downgrading}
}

// start notes the version of a member that starts, or returns why it does not.
func (f *etcdFormat) start(host, version string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if semver.Compare(semver.MajorMinor("v"+version), f.minor) < 0 {
		return fmt.Errorf("version %q is not supported", f.minor[1:]+".0")
	}
	if f.runs == nil {
		f.runs = map[string]string{}
	}
	f.runs[host] = version
	f.follow()
	return nil
}

// follow changes the format to the minor version that all members run, if there is one. The caller holds f.mu.
func (f *etcdFormat) follow() {
	minors := map[string]bool{}
	for _, version := range f.runs {
		minors[semver.MajorMinor("v"+version)] = true
	}
	for minor := range minors {
		if len(minors) == 1 && (!f.downgrading || minor == f.minor) {
			f.minor, f.downgrading = minor, false
		}
	}
}

// describe adds the versions to the status of a host's member.
func (f *etcdFormat) describe(host string, s *pb.StatusResponse) *pb.StatusResponse {
	is := f.save()
	s.Version, s.StorageVersion = cmp.Or(is.runs[host], "3.6.16"), cmp.Or(is.minor, "v3.6")[1:]+".0"
	s.DowngradeInfo = &pb.DowngradeInfo{Enabled: is.downgrading}
	return s
}

// Downgrade enables or cancels a downgrade.
func (e *etcd) Downgrade(_ context.Context, r *pb.DowngradeRequest) (*pb.DowngradeResponse, error) {
	header, f := e.header(), &e.format
	f.mu.Lock()
	defer f.mu.Unlock()
	switch enable := r.Action == pb.DowngradeRequest_ENABLE; {
	case enable && f.downgrading:
		return nil, rpctypes.ErrGRPCDowngradeInProcess
	case enable && semver.Compare("v"+r.Version, f.minor) >= 0:
		return nil, rpctypes.ErrGRPCInvalidDowngradeTargetVersion
	case enable:
		f.minor, f.downgrading = semver.MajorMinor("v"+r.Version), true
	case !f.downgrading:
		return nil, rpctypes.ErrGRPCNoInflightDowngrade
	default:
		f.downgrading = false
		f.follow()
	}
	return &pb.DowngradeResponse{Header: header}, nil
}

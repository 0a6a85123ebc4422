package status

import (
	"context"

	"github.com/droverctl/drover/provision/internal/core/assess/etcdquota"
	"github.com/droverctl/drover/provision/internal/etcd"
)

// etcdQuota returns the problem of an etcd that is full or nearly full, or "". Only then does it ask the API server.
func (o *Observation) etcdQuota(ctx context.Context, s etcd.Status) string {
	_, alarm := s.Raising(etcd.NoSpace)
	alarm = alarm || o.State.Etcd.Full // the member that raised it may be down, or removed
	m := etcdquota.Fullest(s.Members)
	if !alarm && !etcdquota.Near(m) {
		return ""
	}
	objects := etcdquota.Objects{Err: o.State.API.Err}
	if objects.Err == nil {
		objects = etcdquota.AskObjects(ctx, o.State.Access)
	}
	return etcdquota.Problem(m, alarm, objects)
}

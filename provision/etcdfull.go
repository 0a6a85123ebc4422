package provision

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/assess/etcdquota"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan/report"
)

// likelyCause returns why a run may have failed, with the fix, or "": a webhook that cannot be called, or the alarm of
// a full etcd. A change may fail without etcd's own error, as when a kubelet cannot report that it is ready.
func likelyCause(ctx context.Context, p *Plan, r report.Report) string {
	for _, o := range r.Failed() {
		if name := kube.FailedWebhook(o.Err); name != "" {
			return diag.FixInline.Join("the admission webhook "+name+" does not answer, and fails closed",
				cmp.Or(p.proposal.PastWebhooks, "start its pods or, if it is no longer wanted, delete its configuration. Then run this again"))
		}
	}
	api := p.found.State.Access
	if len(r.Failed()) == 0 || r.Stopped != nil || slices.Contains(p.proposal.Heeds, etcdquota.AlarmWithFix) || len(api.Masters) == 0 ||
		!api.Masters[0].EtcdFull(ctx, api.Bundle, api.Now()) {
		return ""
	}
	return etcdquota.AlarmWithFix
}

// etcdAlarm returns a check that fails while etcd raises NOSPACE. A run that went on waiting for a write would keep
// the lock from `drover etcd defrag`. The waits of all hosts share an answer for a second.
func etcdAlarm(api *cluster.Client) func(context.Context) error {
	var mu sync.Mutex
	var asked time.Time
	var full bool
	return func(ctx context.Context) error {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(asked) > time.Second && len(api.Masters) > 0 {
			full, asked = api.Masters[0].EtcdFull(ctx, api.Bundle, api.Now()), time.Now()
		}
		if full {
			return errors.New(etcdquota.Alarm)
		}
		return nil
	}
}

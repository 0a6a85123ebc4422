package provision

import (
	"context"

	"github.com/droverctl/drover/provision/internal/quota"
	"github.com/droverctl/drover/provision/report"
)

// likelyCause returns the alarm of a full etcd with its fix, if a run has failed and the alarm is raised; otherwise "".
// A change may fail without etcd's own error, as when a kubelet cannot report that it is ready.
func likelyCause(ctx context.Context, p *Plan, r report.Report) string {
	api := p.found.State.Access
	if len(r.Failed()) == 0 || r.Stopped != nil || p.found.Scope.Defragments || len(api.Masters) == 0 ||
		!api.Masters[0].EtcdFull(ctx, api.Bundle, api.Now()) {
		return ""
	}
	return quota.AlarmWithFix
}

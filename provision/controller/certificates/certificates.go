// Package certificates is the loop that renews a master's own certificates. It runs on every master, whether that
// leads or not, and also while the API is down. Package renewal has the rules.
package certificates

import (
	"context"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/certificates/renewal"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/machine/local"
	"github.com/droverctl/drover/provision/internal/pki"
)

// New returns the loop. It makes certificates that last for validity; 0 means a year.
func New(env loop.Env, validity time.Duration) loop.Loop {
	schedule := pki.ScheduleFor(validity)
	chore := loop.NewChore(env, "certificates", "CertificateNotRenewed", func(ctx context.Context, m loop.Master) error {
		renewed, err := renewal.Master{
			Certificates: pki.MasterCertificates(pki.Cluster{}, pki.Host{Name: m.Host}), Schedule: schedule, Now: time.Now,
			Locked: func(ctx context.Context) (bool, error) {
				state := lock.Fleet{Masters: []lock.Conn{local.Host(m.Host)}}.Show(ctx)
				return len(state.Runs) > 0, state.Failed[m.Host]
			},
			Turn: func(ctx context.Context) (bool, error) {
				leases := env.API.CoordinationV1().Leases(metav1.NamespaceSystem)
				return renewal.TakeTurn(ctx, leases, manifests.RenewalLease, m.Host, schedule.Turn, time.Now())
			},
		}.Renew(ctx)
		if len(renewed) > 0 {
			var names []string
			for _, r := range renewed {
				names = append(names, fmt.Sprintf("%s until %s", r.Name, r.NotAfter.Format(time.DateOnly)))
			}
			m.Report("CertificatesRenewed", "renewed "+strings.Join(names, ", "))
		}
		return err
	})
	chore.Every = schedule.Look
	return chore
}

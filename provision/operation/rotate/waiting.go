package rotate

import (
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/kubernetes/access"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/listing"
)

// This file says how long the old key stays, and for what.

// until returns the end of the stage Waiting, if that begins at since. Masters keep daily snapshots for two weeks. A day
// is the longest time after which a kubelet replaces a token. The old CA also stays for the kubeconfigs it has signed.
func (s *stage) until(since time.Time) time.Time {
	end := since.Add(24 * time.Hour)
	if s.Kind == trust.Encryption {
		end = end.Add(snapshot.KeepDays * 24 * time.Hour)
	}
	for _, g := range s.oldKubeconfigs() {
		if g.Ends.After(end) {
			end = g.Ends
		}
	}
	if last := s.lastDay(); s.Kind == trust.CA && end.After(last) {
		return last
	}
	return end
}

// lastDay returns the time from which the rotation of the CAs waits for nothing: two weeks before the old CA ends. Once
// that has ended, the API does not answer, and no rotation is possible.
func (s *stage) lastDay() time.Time {
	return s.bundle.Authority(pki.ClusterCA).Describe().NotAfter.Add(-14 * 24 * time.Hour)
}

// waits reports whether the rotation has to stop in the stage Waiting, now or when it gets there.
func (s *stage) waits() bool {
	since := s.Time
	if s.at.Stage == trust.Waiting {
		since = s.at.Since
	}
	return !s.NoWait && !s.past(trust.Waiting) && s.Time.Before(s.until(since))
}

// oldKubeconfigs returns the valid kubeconfigs of the CA that is replaced. It is of use only before the stage Active.
func (s *stage) oldKubeconfigs() []access.Grant {
	old := s.bundle.Authority(pki.ClusterCA).Describe().KeyID
	return slices.DeleteFunc(slices.Clone(s.kubeconfigs), func(g access.Grant) bool {
		return g.CA != "" && g.CA != old || !g.Ends.After(s.Time) || s.past(trust.Waiting)
	})
}

// past reports whether a rotation is under way, and has left a stage behind.
func (s *stage) past(stage trust.Stage) bool {
	stages := s.Kind.Stages()
	return s.at.UnderWay() && slices.Index(stages, s.at.Stage) > slices.Index(stages, stage)
}

// waitsFor says what ends with the old key.
func (s *stage) waitsFor(before string) string {
	text := fmt.Sprintf(map[Kind]string{
		trust.Encryption:     "the Secrets in snapshots from before %s cannot be read without the old key",
		trust.ServiceAccount: "tokens from before %s end with the old key, also those in Secrets and those of `kubectl create token`",
		trust.CA:             "kubeconfigs from before %s end with the old CA, and `drover kubeconfig` makes new ones",
	}[s.Kind], before)
	old := s.oldKubeconfigs()
	if len(old) == 0 {
		return text
	}
	slices.SortFunc(old, func(a, b access.Grant) int { return b.Ends.Compare(a.Ends) })
	var names []string
	for _, g := range old {
		names = append(names, g.Name+" until "+listing.Minute(g.Ends))
	}
	return fmt.Sprintf("%s (valid unless revoked: %s)", text, listing.Short(names, 3))
}

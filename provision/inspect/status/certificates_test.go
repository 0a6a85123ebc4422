package status

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
)

// A certificate comes before its effects, and after what keeps apply from replacing it.
func TestRankOfAnExpiredCertificate(t *testing.T) {
	for name, c := range map[string]struct {
		kubelet, etcd, refused bool
		first                  string
	}{
		"a kubelet's":               {kubelet: true, etcd: true, first: "m: the certificate c has expired"},
		"a kubelet's, without etcd": {kubelet: true, first: "etcd"},
		"a master's":                {first: "m: the certificate c has expired"},
		"a master's, and a refusal": {etcd: true, refused: true, first: "refused"},
	} {
		s := Status{Standing: "existing", API: Health{OK: c.etcd}, Etcd: EtcdStatus{Health: Health{OK: c.etcd}}, Hosts: []HostStatus{{
			Name: "m", Role: inventory.RoleMaster, Certificates: []Expiry{{Name: "c", ended: true, kubelet: c.kubelet}},
		}}}
		s.running.add(harmClients, "start its pods", "no pod is ready")
		if c.refused {
			s.Refusals = []Refusal{{Text: "refused"}}
		}
		if got := s.findProblems().lines(); !strings.HasPrefix(got[0], c.first) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

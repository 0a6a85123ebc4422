package preflight

import (
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/pki"
)

// caExpiry is the preflight check for cluster CAs that have expired or soon will. CAs are not renewed automatically,
// and all certificates that they signed become invalid with them. Each problem points to the inventory entry of the
// host that stores the CA.
func caExpiry(r checkInput) diag.Problems {
	var all diag.Problems
	for _, h := range r.Cluster.Hosts() {
		for _, ca := range r.Authorities[h.Name] {
			for _, p := range pki.Lifetime(ca, r.Now) {
				p.Host, p.At = h.Name, h.Where.Block.Ptr()
				p.Summary, p.Detail = p.Summary+". "+p.Detail, ""
				p.Measured, p.Wanted = ca.NotAfter.UTC().Format(time.DateOnly), "a later expiry date"
				all = append(all, p)
			}
		}
	}
	return all
}

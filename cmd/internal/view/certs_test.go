package view

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/inspect/certs"
)

func TestCertsOfAThousandHostsFitAScreen(t *testing.T) {
	r := certs.Report{Cluster: "prod1"}
	for i := range 1000 {
		c := certs.Certificate{
			Host: fmt.Sprint("n", i), Name: "kube-proxy", UsedBy: "kube-proxy", RenewedBy: certs.ByApply,
			ApplyWithin: "30 days", DaysLeft: 100 + (i+500)%1000,
		}
		c.NotAfter = time.Date(2026, 1, 1+c.DaysLeft, 0, 0, 0, 0, time.UTC)
		if i < 3 {
			c.RenewedBy = certs.ByController
		}
		r.Certificates = append(r.Certificates, c)
	}
	var out strings.Builder
	if err := (View{Out: &out}).Certs(r, Text); err != nil {
		t.Fatal(err)
	}
	const want = `cluster prod1: 1000 certificates

NAME        HOSTS  FIRST END   DAYS  ON    RENEWED BY  USED BY
kube-proxy  3      2027-08-24  600   n0    controller  kube-proxy
kube-proxy  997    2026-04-11  100   n500  apply       kube-proxy

Run ` + "`drover apply`" + ` in the 30 days before 2026-04-11: nothing else renews kube-proxy on n500.
`
	if out.String() != want {
		t.Error(out.String())
	}
}

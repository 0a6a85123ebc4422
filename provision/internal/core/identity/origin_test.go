package identity

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

func TestBackupOrigin(t *testing.T) {
	generate := func() (ca, fingerprint string) {
		keys, err := trust.Generate(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return string(keys.Trusted(pki.ClusterCA)), keys.Fingerprint()
	}
	same, has := generate()
	other, another := generate()
	for _, test := range []struct {
		members          []string // the CAs that each trusts
		inventory, named string
		want             string
	}{
		{[]string{same, other + same}, "", "", "its CA is trusted by n0, n1"},
		{[]string{same}, another, "", "its CA is trusted by n0"},
		{[]string{other}, "", "", "may be forged: its CA is not trusted by n0"},
		{[]string{same, other}, "", "", "may be forged: its CA is not trusted by n1"},
		{[]string{other}, has, "", "may be forged"}, // the inventory is from before a rotation
		{[]string{other}, "", has, "the one that you have named"},
		{[]string{same}, has, another, "may be forged"},
		{nil, has, "", "the one that the inventory names"},
		{nil, another, "", "may be forged"},
		{[]string{""}, "", "", "cannot be told"},
	} {
		ca := pki.CANamed(pki.ClusterCA).Cert.Path
		seen := map[string]probe.Snapshot{"no member": {Texts: map[string]string{ca: same}}}
		for i, trusted := range test.members {
			seen[fmt.Sprint("n", i)] = probe.Snapshot{Texts: map[string]string{membership.Path: "uid=u\n", ca: trusted}}
		}
		proof, err := BackupOrigin(&inventory.Cluster{CAFingerprint: test.inventory}, seen, has, test.named)
		if got := fmt.Sprint(proof, err); !strings.Contains(got, test.want) || strings.Contains(got, has) {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

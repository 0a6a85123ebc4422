package rotate

import (
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/kubernetes/access"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// The old key stays as long as something needs it, but the old CA never until its end.
func TestHowLongTheOldKeyStays(t *testing.T) {
	const day = 24 * time.Hour
	made := time.Now().Truncate(time.Second)
	keys, err := trust.Generate(made)
	if err != nil {
		t.Fatal(err)
	}
	old, ends := keys.UID(), made.Add(3650*day)
	for name, tt := range map[string]struct {
		kind       Kind
		since      time.Time
		kubeconfig access.Grant
		want       time.Time
	}{
		"tokens":                     {trust.ServiceAccount, made, access.Grant{}, made.Add(day)},
		"snapshots":                  {trust.Encryption, made, access.Grant{}, made.Add(15 * day)},
		"a short kubeconfig":         {trust.CA, made, access.Grant{CA: old, Ends: made.Add(time.Hour)}, made.Add(day)},
		"a long kubeconfig":          {trust.CA, made, access.Grant{CA: old, Ends: made.Add(30 * day)}, made.Add(30 * day)},
		"one of an unknown CA":       {trust.CA, made, access.Grant{Ends: made.Add(30 * day)}, made.Add(30 * day)},
		"one of the new CA":          {trust.CA, made, access.Grant{CA: "new", Ends: made.Add(30 * day)}, made.Add(day)},
		"one that ends with its CA":  {trust.CA, ends.Add(-100 * day), access.Grant{CA: old, Ends: ends}, ends.Add(-14 * day)},
		"the last two weeks of a CA": {trust.CA, ends.Add(-3 * day), access.Grant{}, ends.Add(-14 * day)},
	} {
		s := stage{planner: planner{Operation: Operation{Kind: tt.kind, Time: tt.since}, kubeconfigs: []access.Grant{tt.kubeconfig}}, bundle: keys}
		if got := s.until(tt.since); !got.Equal(tt.want) || s.waits() != tt.want.After(tt.since) {
			t.Errorf("%s: until %s, not %s; it waits: %t", name, got, tt.want, s.waits())
		}
	}
}

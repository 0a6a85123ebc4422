package renewal

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/pki"
)

const day = 24 * time.Hour

var made = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func answer(yes bool, err error) func(context.Context) (bool, error) {
	return func(context.Context) (bool, error) { return yes, err }
}

// master is a master's files, whose CAs last caValidity and whose certificates have the validity left.
type master struct {
	Master
	cas map[pki.CAName]pki.Authority
}

func newMaster(t *testing.T, caValidity, left time.Duration) *master {
	m := &master{cas: map[pki.CAName]pki.Authority{}, Master: Master{
		Root: t.TempDir(), Locked: answer(false, nil), Turn: answer(true, nil), Schedule: pki.ScheduleFor(pki.LeafValidity),
		Now: func() time.Time { return made.Add(pki.LeafValidity - left) },
		// A master knows its name, but not all names in its certificates.
		Certificates: pki.MasterCertificates(pki.Cluster{}, pki.Host{Name: "m1"}),
	}}
	for _, ca := range pki.CAs() {
		a := must(pki.NewCA(ca.CommonName, made, caValidity))
		m.cas[ca.Name] = a
		m.put(ca.Cert, a.CertPEM())
		m.put(ca.Key, must(a.Key.PEM()))
	}
	for _, c := range wanted() {
		m.issue(c, m.cas[c.CA], made)
	}
	return m
}

func wanted() []pki.Certificate {
	return pki.MasterCertificates(pki.Cluster{ServiceIP: netip.MustParseAddr("10.101.0.1"), Endpoint: "api.example.net"},
		pki.Host{Name: "m1", Address: netip.MustParseAddr("10.0.0.1")})
}

func (m *master) put(f pki.File, content []byte) {
	must(0, os.MkdirAll(filepath.Dir(m.path(f)), 0o755))
	must(0, os.WriteFile(m.path(f), content, f.Mode))
}

func (m *master) read(f pki.File) []byte { return must(os.ReadFile(m.path(f))) }

func (m *master) issue(c pki.Certificate, by pki.Authority, at time.Time) {
	cert, key, err := by.Issue(c.Leaf, at)
	must(0, err)
	m.put(c.Key, key)
	m.put(c.Cert, cert)
}

func TestRenewedCertificatesAreWhatAPlanWants(t *testing.T) {
	for _, left := range []time.Duration{59 * day, -400 * day} {
		m := newMaster(t, pki.CAValidity, left)
		if renewed, err := m.Renew(t.Context()); err != nil || len(renewed) != len(wanted()) {
			t.Fatal(renewed, err)
		}
		for _, c := range wanted() {
			d := must(pki.Describe(m.read(c.Cert)))
			if have, want := pki.State(d, c.Leaf.Validity, m.Now()), pki.Wanted(c.Leaf, m.cas[c.CA].Describe()); !maps.Equal(have, want) {
				t.Errorf("%s is %v, want %v", c.Name, have, want)
			}
			if _, err := tls.LoadX509KeyPair(m.path(c.Cert), m.path(c.Key)); err != nil {
				t.Errorf("%s: %v", c.Name, err)
			}
			if mode := must(os.Stat(m.path(c.Cert))).Mode(); mode != c.Cert.Mode || !d.NotAfter.Equal(m.Now().Add(pki.LeafValidity)) {
				t.Errorf("%s: mode %v, until %v", c.Name, mode, d.NotAfter)
			}
		}
		if renewed, err := m.Renew(t.Context()); err != nil || len(renewed) > 0 {
			t.Errorf("again: %v, %v", renewed, err)
		}
	}
}

func TestWhenAMasterRenews(t *testing.T) {
	down := errors.New("connection refused")
	for name, c := range map[string]struct {
		ca, left     time.Duration
		locked, turn bool
		api          error
		renews, errs bool
	}{
		"not due":                      {left: 61 * day, turn: true},
		"due":                          {left: 59 * day, turn: true, renews: true},
		"another master's turn":        {left: 2 * day},
		"another's turn, but urgent":   {left: time.Minute, renews: true},
		"no API, and time to wait":     {left: 31 * day, api: down, errs: true},
		"no API, and little time":      {left: 29 * day, api: down, renews: true},
		"no API, and expired":          {left: -day, api: down, renews: true},
		"a drover run":                 {left: -day, turn: true, locked: true},
		"ends with its CA":             {ca: pki.LeafValidity, left: day, turn: true},
		"the clock is before the CA's": {left: 900 * day, turn: true},
	} {
		if c.ca == 0 {
			c.ca = pki.CAValidity
		}
		m := newMaster(t, c.ca, c.left)
		m.Locked, m.Turn = answer(c.locked, nil), answer(c.turn, c.api)
		if renewed, err := m.Renew(t.Context()); (len(renewed) > 0) != c.renews || (err != nil) != c.errs {
			t.Errorf("%s: %v, %v", name, renewed, err)
		}
	}
}

func TestAShortLifetime(t *testing.T) {
	const lifetime = 12 * time.Minute
	for _, c := range []struct {
		left         time.Duration
		turn, renews bool
	}{{9 * time.Minute, true, false}, {7 * time.Minute, true, true}, {7 * time.Minute, false, false}, {5 * time.Minute, false, true}} {
		m := newMaster(t, pki.CAValidity, c.left)
		m.Schedule, m.Turn = pki.ScheduleFor(lifetime), answer(c.turn, nil)
		renewed, err := m.Renew(t.Context())
		if err != nil || (len(renewed) > 0) != c.renews || c.renews && !renewed[0].NotAfter.Equal(m.Now().Add(lifetime)) {
			t.Errorf("%+v: %v, %v", c, renewed, err)
		}
	}
}

func TestACertificateOfAWrongClockIsRenewed(t *testing.T) {
	m, c := newMaster(t, pki.CAValidity, 300*day), wanted()[0]
	m.issue(c, m.cas[c.CA], made.Add(1000*day))
	if renewed, err := m.Renew(t.Context()); err != nil || len(renewed) != 1 {
		t.Error(renewed, err)
	}
}

func TestWhatDroverDidNotMakeStays(t *testing.T) {
	c := wanted()[0]
	for want, spoil := range map[string]func(*master){
		"another CA has signed it": func(m *master) { m.issue(c, must(pki.NewCA("etcd-ca", made, pki.CAValidity)), made) },
		"has not signed": func(m *master) {
			forged := must(pki.NewCA("etcd-ca", made, pki.CAValidity))
			forged.Cert.SubjectKeyId = m.cas[c.CA].Cert.SubjectKeyId
			m.issue(c, forged, made)
		},
		"it has the subject": func(m *master) {
			other := c
			other.Leaf.Organizations = []string{"system:masters"}
			m.issue(other, m.cas[c.CA], made)
		},
		"it has the usages": func(m *master) {
			other := c
			other.Leaf.Usages = []pki.Usage{pki.Client}
			m.issue(other, m.cas[c.CA], made)
		},
		"it is a link": func(m *master) {
			must(0, os.Rename(m.path(c.Cert), m.Root+"/elsewhere"))
			must(0, os.Symlink(m.Root+"/elsewhere", m.path(c.Cert)))
		},
		"more than a certificate": func(m *master) { m.put(c.Cert, append(m.read(c.Cert), m.cas[c.CA].CertPEM()...)) },
		"does not belong":         func(m *master) { m.put(c.Key, must(must(pki.NewKey()).PEM())) },
		"no certificate":          func(m *master) { m.put(c.Cert, nil) },
	} {
		m := newMaster(t, pki.CAValidity, day)
		spoil(m)
		before := string(m.read(c.Cert))
		renewed, err := m.Renew(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || len(renewed) != len(wanted())-1 || string(m.read(c.Cert)) != before {
			t.Errorf("%s: %d are renewed: %v", want, len(renewed), err)
		}
	}
}

// Whenever a drover run replaces a certificate and its key during a renewal, the two match afterwards.
func TestARunThatBeginsDuringARenewalWins(t *testing.T) {
	c := wanted()[0]
	for at, calls := 1, 1; at <= calls; at++ {
		m := newMaster(t, pki.CAValidity, day)
		now := m.Now()
		m.Certificates, calls = m.Certificates[:1], 0
		m.Now = func() time.Time {
			if calls++; calls == at {
				m.issue(c, m.cas[c.CA], now)
			}
			return now
		}
		_, _ = m.Renew(t.Context()) // it may find the files half changed
		if _, err := tls.LoadX509KeyPair(m.path(c.Cert), m.path(c.Key)); err != nil {
			t.Errorf("at step %d: %v", at, err)
		}
	}
}

// oneLease stores a Lease. It refuses to write with the error refusal, if that is set.
type oneLease struct {
	lease   *coordinationv1.Lease
	refusal error
}

func (o *oneLease) Get(_ context.Context, name string, _ metav1.GetOptions) (*coordinationv1.Lease, error) {
	if o.lease == nil {
		return nil, apierrors.NewNotFound(coordinationv1.Resource("leases"), name)
	}
	return o.lease.DeepCopy(), nil
}

func (o *oneLease) Create(ctx context.Context, l *coordinationv1.Lease, _ metav1.CreateOptions) (*coordinationv1.Lease, error) {
	return o.Update(ctx, l, metav1.UpdateOptions{})
}

func (o *oneLease) Update(_ context.Context, l *coordinationv1.Lease, _ metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	if o.refusal == nil {
		o.lease = l
	}
	return l, o.refusal
}

func TestOneMasterAtATime(t *testing.T) {
	leases := &oneLease{}
	for _, step := range []struct {
		master  string
		minute  time.Duration
		refusal error
		want    bool
	}{
		{"m1", 0, nil, true}, {"m2", 9, nil, false}, {"m1", 11, nil, false},
		{"m2", 11, apierrors.NewConflict(coordinationv1.Resource("leases"), "turn", nil), false},
		{"m2", 11, nil, true}, {"m3", 12, nil, false}, {"m2", 31, nil, true},
		{"m3", 99999, nil, true}, {"m1", 50, nil, true}, // after a wrong clock
	} {
		leases.refusal = step.refusal
		if got, err := TakeTurn(t.Context(), leases, "turn", step.master, 10*time.Minute, made.Add(step.minute*time.Minute)); got != step.want || err != nil {
			t.Errorf("%s in minute %d: %v, %v", step.master, step.minute, got, err)
		}
	}
}

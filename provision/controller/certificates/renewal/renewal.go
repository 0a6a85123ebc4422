package renewal

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/provision/internal/pki"
)

// Master is the master that this process runs on.
type Master struct {
	Root         string            // prefix of all paths; empty except in tests
	Certificates []pki.Certificate // those that drover makes for this master
	Schedule     pki.Schedule
	Now          func() time.Time
	// Locked reports whether a drover run holds the cluster's lock, and so may write the same files.
	Locked func(context.Context) (bool, error)
	// Turn reports whether this master may renew now, and then keeps the other masters waiting for a while.
	Turn func(context.Context) (bool, error)
}

// Renewed is a certificate that was replaced.
type Renewed struct {
	Name     string
	NotAfter time.Time // of the new one
}

// Renew renews the certificates that are due, and returns them. It does nothing while it is the turn of another master
// or of a drover run. The error names each certificate that could not be read or renewed; the others are renewed anyway.
func (m Master) Renew(ctx context.Context) ([]Renewed, error) {
	var due []pki.Certificate
	var errs []error
	left := m.Schedule.Early // of the certificate that ends first
	for _, c := range m.Certificates {
		found, err := m.due(c)
		if err != nil {
			errs = append(errs, failure(c, err))
		} else if found != nil {
			due, left = append(due, c), min(left, validFor(found, m.Now()))
		}
	}
	if len(due)+len(errs) == 0 {
		return nil, nil
	}
	locked, err := m.Locked(ctx)
	switch {
	case locked: // the run may be about to write a file that is absent
		return nil, nil
	case len(due) == 0:
		return nil, errors.Join(errs...)
	case err != nil && left >= m.Schedule.Late:
		return nil, fmt.Errorf("certificates are renewed later: whether drover runs is not known: %w", err)
	}
	if may, err := m.mayRenew(ctx, left); !may {
		return nil, errors.Join(append(errs, err)...)
	}
	var renewed []Renewed
	for _, c := range due {
		if cert, err := m.renew(c); err != nil {
			errs = append(errs, failure(c, err))
		} else if cert != nil {
			renewed = append(renewed, Renewed{c.Name, cert.NotAfter})
		}
	}
	return renewed, errors.Join(errs...)
}

func failure(c pki.Certificate, err error) error {
	return fmt.Errorf("the certificate %s is not renewed: %w; run `drover plan`", c.Cert.Path, err)
}

// validFor returns how long a certificate is valid from now on: 0 if it is not valid now.
func validFor(c *x509.Certificate, now time.Time) time.Duration {
	if now.Before(c.NotBefore) {
		return 0
	}
	return max(0, c.NotAfter.Sub(now))
}

// mayRenew decides whether to renew now, when the first certificate has the validity left. The less that is, the less
// a master waits: an expired certificate may be the reason why the API does not answer.
func (m Master) mayRenew(ctx context.Context, left time.Duration) (bool, error) {
	if left < m.Schedule.Urgent {
		return true, nil
	}
	turn, err := m.Turn(ctx)
	if err != nil && left >= m.Schedule.Late {
		return false, fmt.Errorf("certificates are renewed later: whether another master renews is not known: %w", err)
	}
	return turn || err != nil, nil
}

// due returns the certificate in the place of c if it is to be renewed, or else nil. It reads no key.
func (m Master) due(c pki.Certificate) (*x509.Certificate, error) {
	caText, err := os.ReadFile(m.path(pki.CANamed(c.CA).Cert))
	if err != nil {
		return nil, err
	}
	ca, err := pki.Describe(caText)
	if err != nil {
		return nil, fmt.Errorf("its CA: %w", err)
	}
	text, err := os.ReadFile(m.path(c.Cert))
	if err != nil {
		return nil, err
	}
	d, err := pki.Describe(text)
	if err != nil || !m.Schedule.Due(d, ca, m.Now()) {
		return nil, err
	}
	info, err := os.Lstat(m.path(c.Cert))
	if err != nil {
		return nil, err
	}
	foreign := c.Foreign(d, ca)
	if !info.Mode().IsRegular() {
		foreign = errors.New("it is a link")
	} else if bytes.Count(text, []byte("-----BEGIN ")) > 1 {
		foreign = errors.New("the file has more than a certificate")
	}
	if foreign != nil {
		return nil, fmt.Errorf("drover did not make it: %w", foreign)
	}
	return pki.ParseCertificate(text)
}

// renew replaces the certificate c, and returns the new one. It returns nil if c is not due any more.
func (m Master) renew(c pki.Certificate) (*x509.Certificate, error) {
	old, err := m.due(c) // again: taking the turn took time
	if old == nil {
		return nil, err
	}
	ca, err := m.authority(c)
	if err != nil {
		return nil, err
	}
	key, err := m.key(c)
	if err != nil {
		return nil, err
	}
	text, err := ca.Renew(old, key, m.Schedule.Validity, m.Now())
	if err != nil {
		return nil, err
	}
	path := m.path(c.Cert)
	file, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(c.Cert.Mode))
	if err != nil {
		return nil, err
	}
	defer file.Cleanup() //nolint:errcheck // removes only a file that was not renamed
	if _, err := file.Write(text); err != nil {
		return nil, err
	}
	if err := file.Sync(); err != nil {
		return nil, err
	}
	// A busy disk can take long to flush. A drover run that has begun meanwhile writes the key before the certificate.
	if now, err := m.key(c); err != nil || !now.Fits(old) {
		return nil, err
	}
	if err := file.CloseAtomicallyReplace(); err != nil {
		return nil, err
	}
	return pki.ParseCertificate(text)
}

func (m Master) key(c pki.Certificate) (pki.Key, error) {
	text, err := os.ReadFile(m.path(c.Key))
	if err != nil {
		return pki.Key{}, err
	}
	return pki.ParseKey(text)
}

// authority reads the CA that signs c, with its key.
func (m Master) authority(c pki.Certificate) (pki.Authority, error) {
	ca := pki.CANamed(c.CA)
	cert, err := os.ReadFile(m.path(ca.Cert))
	if err != nil {
		return pki.Authority{}, err
	}
	key, err := os.ReadFile(m.path(ca.Key))
	if err != nil {
		return pki.Authority{}, err
	}
	return pki.ParseAuthority(cert, key)
}

func (m Master) path(f pki.File) string { return m.Root + f.Path }

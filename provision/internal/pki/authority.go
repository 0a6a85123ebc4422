package pki

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Validity of certificates, the same as with kubeadm.
const (
	CAValidity   = 10 * 365 * 24 * time.Hour
	LeafValidity = 365 * 24 * time.Hour // the inventory can shorten it for the certificates on hosts
	// APIValidity is the validity of drover's own client certificates, which only exist in memory.
	APIValidity = time.Hour
)

// slack is how far in the past the validity starts, so that a host whose clock is slow accepts a
// new certificate.
const slack = 5 * time.Minute

// Authority is the certificate and private key of a CA.
type Authority struct {
	Cert *x509.Certificate
	Key  Key
}

// Usage is what a certificate may be used for.
type Usage string

// The usages of leaf certificates.
const (
	Server Usage = "server"
	Client Usage = "client"
)

// Leaf has the properties of a leaf certificate.
type Leaf struct {
	CommonName    string
	Organizations []string // groups of a Kubernetes client
	DNSNames      []string
	IPs           []netip.Addr
	Usages        []Usage
	Validity      time.Duration
}

// NewCA creates a self-signed CA.
func NewCA(commonName string, now time.Time, validity time.Duration) (Authority, error) {
	return selfSigned(commonName, nil, now, validity)
}

// uidPrefix starts the URI in a successor's certificate that has the cluster's UID.
const uidPrefix = "urn:drover:cluster:"

// NewSuccessor creates a CA that replaces another one. Its certificate names the cluster's UID, which stays.
func NewSuccessor(commonName, uid string, now time.Time, validity time.Duration) (Authority, error) {
	name, err := url.Parse(uidPrefix + uid)
	if err != nil {
		return Authority{}, fmt.Errorf("pki: make CA %s: %w", commonName, err)
	}
	return selfSigned(commonName, []*url.URL{name}, now, validity)
}

// ClusterUID returns the UID of the cluster whose CA d describes: the key ID of its first CA.
func (d Description) ClusterUID() string {
	for _, name := range d.SANs {
		if uid, ok := strings.CutPrefix(name, "URI:"+uidPrefix); ok {
			return uid
		}
	}
	return d.KeyID
}

func selfSigned(commonName string, names []*url.URL, now time.Time, validity time.Duration) (Authority, error) {
	key, err := NewKey()
	if err != nil {
		return Authority{}, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: commonName},
		URIs:                  names,
		NotBefore:             now.Add(-slack),
		NotAfter:              now.Add(validity),
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		// No intermediate CAs: a stolen leaf key cannot sign certificates.
		MaxPathLenZero: true,
	}
	cert, err := sign(template, template, key, key)
	if err != nil {
		return Authority{}, fmt.Errorf("pki: make CA %s: %w", commonName, err)
	}
	return Authority{cert, key}, nil
}

// ParseAuthority parses the certificate and the key of a CA, and checks that they match.
func ParseAuthority(certPEM, keyPEM []byte) (Authority, error) {
	cert, err := ParseCertificate(certPEM)
	if err != nil {
		return Authority{}, err
	}
	key, err := ParseKey(keyPEM)
	if err != nil {
		return Authority{}, err
	}
	a := Authority{cert, key}
	if !cert.IsCA {
		return Authority{}, fmt.Errorf("pki: %s is not a CA's certificate", cert.Subject)
	}
	if !key.Fits(cert) {
		return Authority{}, fmt.Errorf("pki: the key does not belong to the certificate of CA %s", cert.Subject)
	}
	return a, nil
}

// Fingerprint returns "sha256:" and the digest of a certificate, in hexadecimal digits.
func Fingerprint(c *x509.Certificate) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(c.Raw)) }

// ParseCertificate parses the first certificate of a PEM file. In the file of a server, this is its
// own certificate.
func ParseCertificate(text []byte) (*x509.Certificate, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("pki: read a certificate: %w", err)
		}
		return cert, nil
	}
	return nil, errors.New("pki: no certificate in PEM form")
}

// CertPEM returns the certificate in PEM format.
func (a Authority) CertPEM() []byte { return certPEM(a.Cert) }

// String returns the name of the CA. No output contains the key.
func (a Authority) String() string {
	if a.Cert == nil {
		return "CA (none)"
	}
	return "CA " + a.Cert.Subject.CommonName
}

// Format handles all verbs like String: %+v would print the whole certificate.
func (a Authority) Format(f fmt.State, _ rune) { fmt.Fprint(f, a.String()) }

// MarshalText returns the same text as String, so that JSON output never contains the key.
func (a Authority) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// Issue creates a key and a certificate for it. The certificate does not outlast the CA.
func (a Authority) Issue(l Leaf, now time.Time) (cert, key []byte, err error) {
	c, k, err := a.issue(l, now)
	if err != nil {
		return nil, nil, err
	}
	key, err = k.PEM()
	return certPEM(c), key, err
}

func (a Authority) issue(l Leaf, now time.Time) (*x509.Certificate, Key, error) {
	k, err := NewKey()
	if err != nil {
		return nil, Key{}, err
	}
	c, err := a.certify(l, k, now)
	return c, k, err
}

// certify creates a certificate for the key k.
func (a Authority) certify(l Leaf, k Key, now time.Time) (*x509.Certificate, error) {
	if err := a.canIssue(l, now); err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: l.CommonName, Organization: slices.Sorted(slices.Values(l.Organizations))},
		DNSNames:              l.DNSNames,
		NotBefore:             latest(now.Add(-slack), a.Cert.NotBefore),
		NotAfter:              earliest(now.Add(l.Validity), a.Cert.NotAfter),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		BasicConstraintsValid: true,
	}
	for _, ip := range l.IPs {
		template.IPAddresses = append(template.IPAddresses, ip.Unmap().AsSlice())
	}
	for _, u := range l.Usages {
		template.ExtKeyUsage = append(template.ExtKeyUsage, extUsages[u])
	}
	c, err := sign(template, a.Cert, k, a.Key)
	if err != nil {
		return nil, fmt.Errorf("pki: issue %s by %s: %w", l.CommonName, a, err)
	}
	return c, nil
}

var extUsages = map[Usage]x509.ExtKeyUsage{Server: x509.ExtKeyUsageServerAuth, Client: x509.ExtKeyUsageClientAuth}

func (a Authority) canIssue(l Leaf, now time.Time) error {
	switch {
	case a.Cert == nil || !a.Key.IsSet():
		return fmt.Errorf("pki: issue %s: the authority has no certificate or no key", l.CommonName)
	case l.CommonName == "":
		return errors.New("pki: issue: a leaf needs a common name")
	case l.Validity <= 0:
		return fmt.Errorf("pki: issue %s: a validity of %s", l.CommonName, l.Validity)
	case len(l.Usages) == 0:
		// A certificate without a usage is valid for all usages.
		return fmt.Errorf("pki: issue %s: no usage is given", l.CommonName)
	case !now.Before(a.Cert.NotAfter):
		return fmt.Errorf("pki: issue %s: %s expired on %s", l.CommonName, a, date(a.Cert.NotAfter))
	}
	for _, u := range l.Usages {
		if _, ok := extUsages[u]; !ok {
			return fmt.Errorf("pki: issue %s: no usage %q", l.CommonName, u)
		}
	}
	return nil
}

// sign creates the certificate of the key k from template. by is the key of the issuer, parent.
func sign(template, parent *x509.Certificate, k, by Key) (*x509.Certificate, error) {
	// RFC 5280 allows at most 20 octets. The number must not be predictable.
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 128))
	if err != nil {
		return nil, err
	}
	template.SerialNumber = serial.Add(serial, big.NewInt(1))
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &k.private.PublicKey, by.private)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func certPEM(c *x509.Certificate) []byte {
	if c == nil {
		return nil
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

package pki

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Foreign returns why drover cannot have made the certificate d in the place of c, or nil if it can. ca describes the
// CA that signs c. The names and addresses may differ from those of c: they follow the inventory.
func (c Certificate) Foreign(d, ca Description) error {
	have, want := State(d, c.Leaf.Validity, d.NotBefore), Wanted(c.Leaf, ca)
	if have["issuer"] != want["issuer"] {
		return errors.New("another CA has signed it")
	}
	for _, property := range []string{"subject", "usages", "key"} {
		if have[property] != want[property] {
			return fmt.Errorf("it has the %s %q, not %q", property, have[property], want[property])
		}
	}
	if slices.ContainsFunc(d.SANs, func(n string) bool { return !strings.HasPrefix(n, "DNS:") && !strings.HasPrefix(n, "IP:") }) {
		return errors.New("it names an email address or a URI")
	}
	return nil
}

// Due reports whether a master renews the certificate d now. It does not if the CA ca could not issue a better one.
// A certificate that is not valid yet is due, because a wrong clock has made it.
func (s Schedule) Due(d, ca Description, now time.Time) bool {
	if now.Before(ca.NotBefore) || !now.Before(ca.NotAfter) {
		return false
	}
	return now.Before(d.NotBefore) || d.NotAfter.Sub(now) < s.Early && d.NotAfter.Before(ca.NotAfter)
}

// Renew returns, in PEM format, a certificate with the subject, names, usages and key of old that is valid for
// validity from now, or until the CA ends. old may have expired. It is an error if this CA has not signed old, or
// if key does not belong to it.
func (a Authority) Renew(old *x509.Certificate, key Key, validity time.Duration, now time.Time) ([]byte, error) {
	if err := old.CheckSignatureFrom(a.Cert); err != nil {
		return nil, fmt.Errorf("pki: %s has not signed the certificate: %w", a, err)
	}
	if !key.Fits(old) {
		return nil, errors.New("pki: the key does not belong to the certificate")
	}
	l := Leaf{CommonName: old.Subject.CommonName, Organizations: old.Subject.Organization, DNSNames: old.DNSNames, Validity: validity}
	for _, ip := range old.IPAddresses {
		address, _ := netip.AddrFromSlice(ip) // a parsed certificate has only addresses of 4 or 16 bytes
		l.IPs = append(l.IPs, address)
	}
	for _, u := range old.ExtKeyUsage {
		l.Usages = append(l.Usages, usageName(u))
	}
	cert, err := a.certify(l, key, now)
	return certPEM(cert), err
}

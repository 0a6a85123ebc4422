package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"time"
)

// Draft is an unsigned certificate with its private key. It allows remote signing: only the data to sign,
// which is not secret, is sent to the host that stores the CA's key.
type Draft struct {
	key  Key
	form signedForm
}

// signedForm is a certificate in ASN.1 (RFC 5280, section 4.1).
type signedForm struct {
	TBS       asn1.RawValue // tbsCertificate
	Algorithm asn1.RawValue
	Signature asn1.BitString
}

// NewDraft creates a key and an unsigned certificate for it. issuer is the common name of the CA.
func NewDraft(issuer string, l Leaf, now time.Time) (Draft, error) {
	stand, err := NewKey() // a temporary key in place of the CA's
	if err != nil {
		return Draft{}, err
	}
	a := Authority{Cert: &x509.Certificate{Subject: pkix.Name{CommonName: issuer}, NotAfter: now.Add(CAValidity)}, Key: stand}
	c, key, err := a.issue(l, now)
	if err != nil {
		return Draft{}, err
	}
	d := Draft{key: key}
	_, err = asn1.Unmarshal(c.Raw, &d.form)
	return d, err
}

// ToSign returns the data that the CA must sign with ECDSA and SHA-256.
func (d Draft) ToSign() []byte { return d.form.TBS.FullBytes }

// Signed returns the certificate with the given ASN.1 signature, and its key. It returns an error
// if the signature is not from the CA.
func (d Draft) Signed(signature []byte, ca *x509.Certificate) (cert, key []byte, err error) {
	if len(signature) == 0 {
		return nil, nil, errors.New("pki: no signature")
	}
	d.form.Signature = asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}
	der, err := asn1.Marshal(d.form)
	if err != nil {
		return nil, nil, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, nil, err
	}
	if err := c.CheckSignatureFrom(ca); err != nil {
		return nil, nil, fmt.Errorf("pki: %s is not signed by CA %s: %w", c.Subject.CommonName, ca.Subject.CommonName, err)
	}
	key, err = d.key.PEM()
	return certPEM(c), key, err
}

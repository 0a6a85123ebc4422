package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	_ "embed"
	"encoding/pem"
	"errors"
	"fmt"
	"io"

	"github.com/droverctl/drover/provision/host"
)

// hidden is printed in place of a private key.
const hidden = "(private key)"

// Key is an ECDSA P-256 private key. Printing or encoding it gives a placeholder. The key is behind
// a pointer, because fmt cannot call methods on unexported struct fields and would print its value.
type Key struct{ private *ecdsa.PrivateKey }

//go:embed certificates.sh
var certificatesScript host.Code

// PrintCertificates defines the shell function `certificates FILE`. It prints only the whole certificates of a PEM file, so
// that a key in the same file stays on its host, also if the file is damaged. For a key it prints KeyMark. It starts no process.
func PrintCertificates() host.Code { return certificatesScript }

// KeyMark is the line that stands for a key in the output of PrintCertificates.
const KeyMark = "(key)"

// NewKey creates a key. P-256 signatures are much faster than RSA signatures, which matters for
// each TLS handshake of the API server.
func NewKey() (Key, error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Key{}, fmt.Errorf("pki: make a key: %w", err)
	}
	return Key{k}, nil
}

// ParseKey parses a key in SEC 1 or PKCS #8 format. Its errors do not contain parts of the key.
func ParseKey(text []byte) (Key, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch block.Type {
		case "EC PRIVATE KEY":
			k, err := x509.ParseECPrivateKey(block.Bytes)
			if err != nil {
				return Key{}, errors.New("pki: the EC PRIVATE KEY is damaged")
			}
			return p256(k)
		case "PRIVATE KEY":
			any, err := x509.ParsePKCS8PrivateKey(block.Bytes)
			if err != nil {
				return Key{}, errors.New("pki: the PRIVATE KEY is damaged")
			}
			k, ok := any.(*ecdsa.PrivateKey)
			if !ok {
				return Key{}, fmt.Errorf("pki: the private key is a %T, not an ECDSA key", any)
			}
			return p256(k)
		}
	}
	return Key{}, errors.New("pki: no private key in PEM form")
}

func p256(k *ecdsa.PrivateKey) (Key, error) {
	if k.Curve != elliptic.P256() {
		return Key{}, fmt.Errorf("pki: the private key is on %s, not on P-256", k.Curve.Params().Name)
	}
	return Key{k}, nil
}

// IsSet reports whether there is a key.
func (k Key) IsSet() bool { return k.private != nil }

// PEM returns the key in PEM format. It must be kept secret.
func (k Key) PEM() ([]byte, error) {
	if !k.IsSet() {
		return nil, errors.New("pki: no key")
	}
	der, err := x509.MarshalECPrivateKey(k.private)
	if err != nil {
		return nil, fmt.Errorf("pki: encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), nil
}

// PublicPEM returns the public key in PEM format, as in sa.pub.
func (k Key) PublicPEM() ([]byte, error) {
	if !k.IsSet() {
		return nil, errors.New("pki: no key")
	}
	der, err := x509.MarshalPKIXPublicKey(&k.private.PublicKey)
	if err != nil {
		return nil, fmt.Errorf("pki: encode a public key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), nil
}

// Fits reports whether k is the key of a certificate.
func (k Key) Fits(cert *x509.Certificate) bool {
	return k.IsSet() && cert != nil && k.private.PublicKey.Equal(cert.PublicKey)
}

// FitsPublic reports whether k belongs to one of the public keys in a PEM file. There are several
// while keys are being replaced.
func (k Key) FitsPublic(text []byte) bool {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err == nil && k.IsSet() && k.private.PublicKey.Equal(public) {
			return true
		}
	}
	return false
}

func (k Key) String() string { return hidden }

// Format handles all verbs like String: %x and %d would otherwise bypass it.
func (k Key) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, hidden) }

// MarshalText returns a placeholder, so that JSON and other encodings never contain the key.
func (k Key) MarshalText() ([]byte, error) { return []byte(hidden), nil }

package bigip

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/netip"

	"github.com/droverctl/drover/examples/lab"
)

// AdminPassword is the password of the user "admin" on every BIG-IP of a lab.
const AdminPassword = "only-for-the-lab"

// certificate returns a certificate for a BIG-IP's name and address, signed by lab.BigIPCA.
func certificate(name string, address netip.Addr) (tls.Certificate, error) {
	block, _ := pem.Decode([]byte(lab.BigIPCA))
	ca, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	seed := sha256.Sum256([]byte(AdminPassword)) // the CA's key is no secret
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IPAddresses: []net.IP{address.AsSlice()},
		NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}, ca, key.Public(), ed25519.NewKeyFromSeed(seed[:]))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

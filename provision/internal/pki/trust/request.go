package trust

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
)

// clientCerts lists drover's own client certificates and the CA that signs each.
var clientCerts = []struct {
	ca   pki.CAName
	leaf func() pki.Leaf
}{{pki.ClusterCA, pki.AdminLeaf}, {pki.EtcdCA, pki.EtcdAdminLeaf}}

// Request asks a master for what a read-only run needs: the CA certificates, the digests of the keys, and signatures for drover's
// client certificates. No key leaves the master.
type Request struct {
	drafts map[pki.CAName]pki.Draft // the unsigned client certificates, by the CA that is to sign each
	until  time.Time                // when they expire
}

// NewRequest creates drover's client certificates, still unsigned.
func NewRequest(now time.Time) (*Request, error) {
	r := &Request{drafts: map[pki.CAName]pki.Draft{}, until: now.Add(remoteSignedValidity)}
	for _, o := range clientCerts {
		for _, ca := range pki.CAs() {
			if ca.Name != o.ca {
				continue
			}
			leaf := o.leaf()
			leaf.Validity = remoteSignedValidity
			draft, err := pki.NewDraft(ca.CommonName, leaf, now)
			if err != nil {
				return nil, err
			}
			r.drafts[ca.Name] = draft
		}
	}
	return r, nil
}

// remoteSignedValidity is the lifetime of client certificates that a master signs. They cannot be renewed during a run, which may wait
// hours for approval or for pods to terminate.
const remoteSignedValidity = 12 * time.Hour

//go:embed request.sh
var requestScript host.Code

// Script returns the script for the master. Only openssl on the master reads the CA keys.
func (r *Request) Script() host.Code {
	var signatures []string
	for _, ca := range pki.CAs() {
		if draft, ok := r.drafts[ca.Name]; ok {
			signatures = append(signatures, signature(ca.Name), ca.Key.Path, base64.StdEncoding.EncodeToString(draft.ToSign()))
		}
	}
	return host.Header("trust", [][2]string{
		{"marker", marker}, {"files", strings.Join(pathsOf(publicFiles()), " ")}, {"signatures", strings.Join(signatures, " ")},
	}...) + filesScript + requestScript
}

// publicFiles returns the bundle's files that are not secret.
func publicFiles() []pki.File {
	var files []pki.File
	for _, ca := range pki.CAs() {
		files = append(files, ca.Cert)
	}
	return append(files, Seal())
}

// signature returns the name of the output section that holds the signature made with a CA's key.
func signature(ca pki.CAName) string { return "signature-of-" + string(ca) }

// Parse parses the output of Script into a bundle without private keys. The keys' digests come from the seal,
// a file on the master that lists them. If that file is missing, Parse returns ErrUnsealed.
func (r *Request) Parse(out []byte) (*Bundle, error) {
	b, err := parseFiles(out, publicFiles())
	if err != nil {
		return nil, err
	}
	seal := string(b.shared[Seal().Path])
	if unsealed(seal) {
		return nil, ErrUnsealed
	}
	b.digests = parseSeal(seal)
	if b.rotations, err = ParseRotations(seal); err != nil {
		return nil, err
	}
	for _, ca := range pki.CAs() {
		cert, err := pki.ParseCertificate(b.shared[ca.Cert.Path])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", ca.Cert.Path, err)
		}
		b.authorities[ca.Name] = pki.Authority{Cert: cert}
		draft, asked := r.drafts[ca.Name]
		if !asked {
			continue
		}
		text := bytes.Join(bytes.Fields(b.shared[signature(ca.Name)]), nil)
		delete(b.shared, signature(ca.Name))
		signed, err := base64.StdEncoding.DecodeString(string(text))
		if err != nil {
			return nil, err
		}
		if len(signed) == 0 {
			return nil, fmt.Errorf("nothing was signed with %s: `sudo openssl pkey -noout -in %[1]s` there shows whether openssl runs and can read it", ca.Key.Path)
		}
		a := clientCert{until: r.until}
		if a.cert, a.key, err = draft.Signed(signed, cert); err != nil {
			return nil, err
		}
		b.signed[ca.Name] = a
	}
	return b, nil
}

// ReadPublic asks a master for a bundle without keys, in one round trip.
func ReadPublic(ctx context.Context, master host.Reader, now time.Time) (*Bundle, error) {
	r, err := NewRequest(now)
	if err != nil {
		return nil, err
	}
	return host.Query(ctx, master, "reading the cluster's certificates", host.Script{Text: r.Script()}.Cmd(), func(res host.Result) (*Bundle, error) {
		return r.Parse(res.Stdout)
	})
}

// clientCert is one of drover's client certificates, with its key.
type clientCert struct {
	cert, key []byte
	until     time.Time
}

// Access returns a client certificate and key for drover from the given CA. With the CA's key it issues a new one; otherwise it
// returns the one that a master signed.
func (b *Bundle) Access(by pki.CAName, now time.Time) (cert, key []byte, err error) {
	for _, o := range clientCerts {
		if a := b.Authority(by); o.ca == by && a.Key.IsSet() {
			return a.Issue(o.leaf(), now)
		}
	}
	a, ok := b.signed[by]
	if !ok {
		return nil, nil, errors.New("no master has signed a certificate for it")
	}
	if !now.Before(a.until) {
		return nil, nil, errors.New("the certificate for it has expired: run it again")
	}
	return a.cert, a.key, nil
}

// HasKeys reports whether the bundle contains the CA keys.
func (b *Bundle) HasKeys() bool { return b.Authority(pki.ClusterCA).Key.IsSet() }

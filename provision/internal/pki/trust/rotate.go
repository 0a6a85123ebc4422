package trust

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/pki"
)

// Rotations returns the state of the bundle's rotations. b may be nil.
func (b *Bundle) Rotations() Rotations {
	if b == nil {
		return nil
	}
	return b.rotations
}

// Trusted returns the certificates by which to verify what a CA has signed, in PEM format: two during a rotation.
func (b *Bundle) Trusted(name pki.CAName) []byte {
	return b.shared[pki.CANamed(name).Cert.Path]
}

// Issuers returns the certificates of Trusted. It parses nothing while there is only one.
func (b *Bundle) Issuers(name pki.CAName) []*x509.Certificate {
	if text := b.Trusted(name); bytes.Count(text, []byte("-----BEGIN ")) != 1 {
		return pki.ParseCertificates(text)
	}
	return []*x509.Certificate{b.Authority(name).Cert}
}

// OperatorAuthority returns the CA that signs kubeconfigs. In a rotation that is the new one as soon as all API servers
// accept it, so that these kubeconfigs outlast the rotation. It needs the keys.
func (b *Bundle) OperatorAuthority() (pki.Authority, error) {
	if b.rotations.Of(CA).Stage != Waiting {
		return b.Authority(pki.ClusterCA), nil
	}
	if k := parseKeyFile(b.shared[pki.CAs()[0].Key.Path]); k.spareKey != nil {
		return pki.ParseAuthority(k.sparePublic, k.spareKey)
	}
	return b.Authority(pki.ClusterCA), nil // it is a stage ahead of the other CAs
}

// Advance returns the bundle of the next stage of a kind, which begins at now. b must have its keys, and stays as it is.
func (b *Bundle) Advance(kind Kind, now time.Time) (*Bundle, error) {
	if !b.HasKeys() {
		return nil, errors.New("the cluster's keys were not read")
	}
	from := b.rotations.Of(kind)
	to := kind.Next(from)
	to.Since = now
	next := &Bundle{authorities: map[pki.CAName]pki.Authority{}, shared: maps.Clone(b.shared)}
	for _, p := range parts() {
		if at := b.rotations[p.secret.Path]; p.kind != kind || at.Number != from.Number || at.Stage != from.Stage {
			continue
		}
		content, err := b.advanced(p, to)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.secret.Path, err)
		}
		next.shared[p.secret.Path] = append(content, p.record(to)...)
	}
	return next, next.load()
}

// advanced returns a part's secret file in the next stage, without its record.
func (b *Bundle) advanced(p part, to Progress) ([]byte, error) {
	text := b.shared[p.secret.Path]
	if p.kind == Encryption {
		return advanceEncryption(text, to)
	}
	k := parseKeyFile(text)
	if k.public == nil { // the first rotation
		k.public = b.shared[p.public.Path]
		if n := bytes.Count(k.public, []byte("-----BEGIN ")); n != 1 {
			return nil, fmt.Errorf("%s has %d entries, and drover made only one: remove the others on all masters", p.public.Path, n)
		}
	}
	var err error
	switch to.Stage {
	case p.kind.Stages()[0]:
		k.spareKey, k.sparePublic, err = b.newKey(p, to.Since)
	case Active: // the old private key has no use any more
		k = keyFile{key: k.spareKey, public: k.sparePublic, sparePublic: k.public}
	case Dropped:
		k.sparePublic = nil
	}
	return k.text(), err
}

// newKey makes the successor of a CA or of the service account key.
func (b *Bundle) newKey(p part, now time.Time) (key, public []byte, err error) {
	var k pki.Key
	if p.kind == CA {
		var a pki.Authority
		a, err = pki.NewSuccessor(p.commonName, b.UID(), now, caValidity)
		k, public = a.Key, a.CertPEM()
	} else if k, err = pki.NewKey(); err == nil {
		public, err = k.PublicPEM()
	}
	if err != nil {
		return nil, nil, err
	}
	key, err = k.PEM()
	return key, public, err
}

// EncryptionKeyName returns the name of the key that the rotation with that number makes.
func EncryptionKeyName(number int) string { return fmt.Sprint("key", number+1) }

// advanceEncryption changes the list of keys. The API server encrypts with the first, and decrypts with any.
func advanceEncryption(text []byte, to Progress) ([]byte, error) {
	keys, err := pki.ParseEncryptionConfig(text)
	if err != nil {
		return nil, err
	}
	want := map[Stage]int{Trusted: 1, Active: 2, Waiting: 2, Dropped: 2, Done: 1}[to.Stage]
	if len(keys) != want {
		return nil, fmt.Errorf("it has %d keys, and drover wrote %d", len(keys), want)
	}
	switch to.Stage {
	case Trusted:
		key, err := pki.NewEncryptionKey()
		if err != nil {
			return nil, err
		}
		keys = append(keys, pki.NamedKey{Name: EncryptionKeyName(to.Number), Key: key})
	case Active:
		slices.Reverse(keys)
	case Dropped:
		keys = keys[:1]
	}
	return pki.EncryptionConfigOf(keys)
}

// keyFile is the content of ca.key or sa.key from the first rotation on. All fields are in PEM format. Programs read the
// first private key. The controller manager also reads its CA's certificate here, because it refuses a file with two.
type keyFile struct {
	key, public           []byte // the key that signs, and its certificate or public key
	spareKey, sparePublic []byte // the new key before it signs; afterwards only the public half of the old one
}

// spare starts the PEM type of what other programs are to skip.
const spare = "DROVER SPARE "

func parseKeyFile(text []byte) (k keyFile) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		kind, isSpare := strings.CutPrefix(block.Type, spare)
		key, public := &k.key, &k.public
		if isSpare {
			key, public = &k.spareKey, &k.sparePublic
		}
		switch one := pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: block.Bytes}); {
		case strings.HasSuffix(kind, "PRIVATE KEY"):
			*key = one
		case kind == "CERTIFICATE" || kind == "PUBLIC KEY":
			*public = one
		}
	}
	return k
}

func (k keyFile) text() []byte {
	text := slices.Concat(k.key, k.public)
	for _, one := range [][]byte{k.spareKey, k.sparePublic} {
		if block, _ := pem.Decode(one); block != nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: spare + block.Type, Bytes: block.Bytes})...)
		}
	}
	return text
}

// followRecords reads the rotations from the secret files, and derives the public files of rotated keys from them. A
// master's own public file may be a stage behind, after an interrupted write.
func (b *Bundle) followRecords() error {
	b.rotations = Rotations{}
	for _, p := range parts() {
		text := b.shared[p.secret.Path]
		at, err := p.progress(string(text))
		if err != nil {
			return err
		}
		if at.Number == 0 {
			continue
		}
		b.rotations[p.secret.Path] = at
		if p.kind == Encryption {
			continue
		}
		k := parseKeyFile(text)
		if at.Stage == Prepared {
			k.sparePublic = nil
		}
		b.shared[p.public.Path] = slices.Concat(k.public, k.sparePublic) // the one that signs comes first
	}
	return nil
}

// Write is one file to write.
type Write struct {
	pki.File
	Content []byte
}

// Writes returns how to bring a master from b to next: groups of files, to be written one group after the other. Parse
// reads a whole bundle from the master after any of these files, in whatever order those of a group are written.
func (b *Bundle) Writes(next *Bundle) [][]Write {
	var secret, public []Write
	for _, p := range parts() {
		if text := next.shared[p.secret.Path]; !bytes.Equal(text, b.shared[p.secret.Path]) {
			secret = append(secret, Write{p.secret, text})
		}
		if text := next.shared[p.public.Path]; !bytes.Equal(text, b.shared[p.public.Path]) {
			public = append(public, Write{p.public, text})
		}
	}
	return [][]Write{{{Seal(), []byte(changing + b.records())}}, secret, public, {{Seal(), next.shared[Seal().Path]}}}
}

// records returns the records of all rotated keys.
func (b *Bundle) records() string {
	var text strings.Builder
	for _, p := range parts() {
		if at, rotated := b.rotations[p.secret.Path]; rotated {
			text.WriteString(p.record(at))
		}
	}
	return text.String()
}

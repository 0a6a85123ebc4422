package trust

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/pki"
)

// stages returns b and the bundles of all stages of two rotations.
func stages(t *testing.T, b *Bundle, kind Kind) []*Bundle {
	t.Helper()
	all := []*Bundle{b}
	for range 2 * len(kind.Stages()) {
		next, err := all[len(all)-1].Advance(kind, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, next)
	}
	return all
}

// accepts reports whether a host with one bundle accepts what a host with another signs or encrypts.
func accepts(t *testing.T, b, from *Bundle) bool {
	t.Helper()
	for _, ca := range pki.CAs() {
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(b.Trusted(ca.Name))
		text, _, err := from.Authority(ca.Name).Issue(pki.AdminLeaf(), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		leaf, _ := pki.ParseCertificate(text)
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: pool, KeyUsages: leaf.ExtKeyUsage}); err != nil {
			return false
		}
	}
	signer, err := pki.ParseKey(from.Content(pki.ServiceAccountKey().Path))
	keys, err2 := pki.ParseEncryptionConfig(from.Content(pki.EncryptionFile().Path))
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	return signer.FitsPublic(b.Content(pki.ServiceAccountPub().Path)) && bytes.Contains(b.Content(pki.EncryptionFile().Path), []byte("name: "+keys[0].Name))
}

func TestEachStageWorksWithTheNext(t *testing.T) {
	for _, kind := range Kinds() {
		all := stages(t, generate(t), kind)
		for i, next := range all[1:] {
			b, at := all[i], next.Rotations().Of(kind)
			if !accepts(t, b, next) || !accepts(t, next, b) {
				t.Errorf("%s: %v does not work with the stage before it", kind, at)
			}
			if next.UID() != all[0].UID() {
				t.Errorf("%s: %v has another UID", kind, at)
			}
			if at.Stage == Done && accepts(t, next, all[i+1-len(kind.Stages())]) {
				t.Errorf("%s: %v accepts the old key", kind, at)
			}
			for _, p := range parts() { // programs restart when what they read has changed
				restarts := b.Rotations().Version(p.secret.Path) != next.Rotations().Version(p.secret.Path)
				if want := p.kind == kind && slices.Contains([]Stage{Trusted, Active, Dropped}, at.Stage); restarts != want {
					t.Errorf("%s: %v restarts the readers of %s: %v", kind, at, p.secret.Path, restarts)
				}
			}
			if key := next.Content(pki.CAs()[0].Key.Path); kind == CA {
				if pair, err := tls.X509KeyPair(key, key); err != nil || len(pair.Certificate) != 1 {
					t.Errorf("%v: the controller manager cannot sign with ca.key: %v", at, err)
				}
			}
		}
	}
}

// A master can lose its power between any two files of a stage.
func TestAStageIsCutOffAtEachFile(t *testing.T) {
	for _, kind := range Kinds() {
		all := stages(t, generate(t), kind)
		for i, next := range all[1:] {
			disk, writes := maps.Clone(all[i].shared), slices.Concat(all[i].Writes(next)...)
			before, after := Generation(string(disk[Seal().Path])), Generation(string(next.Content(Seal().Path)))
			for n, w := range writes {
				disk[w.Path] = w.Content
				seal := string(disk[Seal().Path])
				read, err := Parse(answer(disk))
				if err != nil {
					t.Fatalf("%s, stage %d, after %s: %v", kind, i, w.Path, err)
				}
				err = CheckSeal(seal, (&Bundle{shared: disk}).Digest)
				if last := n == len(writes)-1; last && err != nil || !last && (!errors.Is(err, ErrUnsealed) || Generation(seal) <= before || Generation(seal) >= after) {
					t.Errorf("%s, stage %d, after %s: %v, generation %d", kind, i, w.Path, err, Generation(seal))
				}
				want := next.Rotations().Of(kind)
				if read.Rotations().Of(kind).Stage != want.Stage { // the next run writes the stage again
					if read, err = read.Advance(kind, time.Now()); err != nil {
						t.Fatal(err)
					}
				}
				for _, p := range parts() {
					if at := read.rotations[p.secret.Path]; p.kind == kind && (at.Stage != want.Stage || at.Number != want.Number) {
						t.Errorf("%s, after %s: %s is at %v, not %v", kind, w.Path, p.secret.Path, at, want)
					}
				}
				if !accepts(t, read, all[i]) || !accepts(t, all[i], read) {
					t.Errorf("%s, stage %d, after %s: it does not work with the other masters", kind, i, w.Path)
				}
			}
		}
	}
}

func TestWhatOthersHaveAddedIsNotRotatedAway(t *testing.T) {
	for kind, change := range map[Kind]func(files map[string][]byte){
		Encryption: func(files map[string][]byte) {
			path := pki.EncryptionFile().Path
			files[path] = bytes.Replace(files[path], []byte("  - secrets\n"), []byte("  - secrets\n  - configmaps\n"), 1)
		},
		CA: func(files map[string][]byte) {
			path := pki.CAs()[0].Cert.Path
			files[path] = slices.Concat(files[path], generate(t).Content(path))
		},
	} {
		b := generate(t)
		change(b.shared)
		if _, err := b.Advance(kind, time.Now()); err == nil || !strings.Contains(err.Error(), "drover") {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

package trust

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
)

// Bundle holds the secrets that a cluster's masters share: the CAs, the service account signing key and the
// encryption key for Secrets. For read-only runs it holds only the CA certificates and the digests of the keys.
// Printing it reveals nothing.
type Bundle struct {
	authorities map[pki.CAName]pki.Authority
	shared      map[string][]byte         // file contents, by path on a master
	digests     map[string]string         // by path, from a master's checksum file; only set without keys
	signed      map[pki.CAName]clientCert // client certificates that a master signed; only set without keys
	rotations   Rotations
}

// caValidity is the lifetime of a CA. It is long because rotating a CA affects every component.
const caValidity = 10 * 365 * 24 * time.Hour

// Generate makes a new cluster's bundle.
func Generate(now time.Time) (*Bundle, error) {
	b := &Bundle{authorities: map[pki.CAName]pki.Authority{}, shared: map[string][]byte{}}
	for _, ca := range pki.CAs() {
		a, err := pki.NewCA(ca.CommonName, now, caValidity)
		if err != nil {
			return nil, err
		}
		key, err := a.Key.PEM()
		if err != nil {
			return nil, err
		}
		b.authorities[ca.Name] = a
		b.shared[ca.Cert.Path], b.shared[ca.Key.Path] = a.CertPEM(), key
	}
	sa, err := pki.NewKey()
	if err != nil {
		return nil, err
	}
	if b.shared[pki.ServiceAccountKey().Path], err = sa.PEM(); err != nil {
		return nil, err
	}
	if b.shared[pki.ServiceAccountPub().Path], err = sa.PublicPEM(); err != nil {
		return nil, err
	}
	key, err := pki.NewEncryptionKey()
	if err != nil {
		return nil, err
	}
	if b.shared[pki.EncryptionFile().Path], err = pki.EncryptionConfig(key); err != nil {
		return nil, err
	}
	b.seal()
	return b, nil
}

// ErrIncomplete means that a file of the bundle is missing on a master.
var ErrIncomplete = errors.New("it does not hold all of the cluster's keys")

// Read fetches the bundle, including its keys, from a master in one round trip.
func Read(ctx context.Context, master host.Reader) (*Bundle, error) {
	return host.Query(ctx, master, "reading the cluster's keys", host.Script{Text: Script()}.Cmd(), func(res host.Result) (*Bundle, error) {
		if res.Exit != 0 { // not res.Err: nothing that this script prints may get into an error
			return nil, fmt.Errorf("exit code %d", res.Exit)
		}
		return Parse(res.Stdout)
	})
}

var (
	//go:embed files.sh
	filesScript host.Code
	//go:embed bundle.sh
	bundleScript host.Code
)

// Script returns a script that prints a master's bundle for Parse.
func Script() host.Code {
	return host.Header("bundle", [][2]string{{"marker", marker}, {"files", strings.Join(pathsOf(Files()), " ")}}...) + filesScript + bundleScript
}

// marker starts each section header in the output of the scripts that read the bundle.
const marker = "@@drover-bundle@@ "

func pathsOf(files []pki.File) (paths []string) {
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	return paths
}

// parseFiles parses script output, which must have a section for each of the files.
func parseFiles(text []byte, files []pki.File) (*Bundle, error) {
	out, err := host.ParseOutput(marker, string(text), pathsOf(files)...)
	if err != nil {
		return nil, err
	}
	b := &Bundle{authorities: map[pki.CAName]pki.Authority{}, shared: map[string][]byte{}, signed: map[pki.CAName]clientCert{}}
	for _, s := range out.Sections {
		if content := strings.TrimRight(s.Body, "\n"); content != "" {
			b.shared[s.Name] = []byte(content + "\n")
		}
	}
	return b, nil
}

// Parse parses the output of Script. Its errors contain no key material.
func Parse(out []byte) (*Bundle, error) {
	b, err := parseFiles(out, Files())
	if err != nil {
		return nil, err
	}
	if err := b.load(); err != nil {
		return nil, err
	}
	return b, nil
}

// load checks the bundle's files, and fills in what follows from them.
func (b *Bundle) load() error {
	for _, f := range Files() {
		if len(b.shared[f.Path]) == 0 {
			return fmt.Errorf("%w: %s is missing", ErrIncomplete, f.Path)
		}
	}
	if err := b.followRecords(); err != nil {
		return err
	}
	for _, ca := range pki.CAs() {
		a, err := pki.ParseAuthority(b.shared[ca.Cert.Path], b.shared[ca.Key.Path])
		if err != nil {
			return fmt.Errorf("%s: %w", ca.Cert.Path, err)
		}
		b.authorities[ca.Name] = a
	}
	private, public := pki.ServiceAccountKey().Path, pki.ServiceAccountPub().Path
	sa, err := pki.ParseKey(b.shared[private])
	if err != nil {
		return fmt.Errorf("%s: %w", private, err)
	}
	if !sa.FitsPublic(b.shared[public]) {
		return fmt.Errorf("%s: it is not the public half of %s", public, private)
	}
	b.seal()
	return nil
}

// Files are the files the bundle consists of, on every master.
func Files() []pki.File {
	var files []pki.File
	for _, ca := range pki.CAs() {
		files = append(files, ca.Cert, ca.Key)
	}
	return append(files, pki.ServiceAccountKey(), pki.ServiceAccountPub(), pki.EncryptionFile())
}

// Authority returns the named CA: during a rotation, the one that signs.
func (b *Bundle) Authority(name pki.CAName) pki.Authority { return b.authorities[name] }

// UID returns the key ID of the cluster's first CA. It distinguishes clusters with the same name and is not secret.
func (b *Bundle) UID() string { return b.Authority(pki.ClusterCA).Describe().ClusterUID() }

// Content returns the content of one of the bundle's files.
func (b *Bundle) Content(path string) []byte { return b.shared[path] }

// Digest returns the SHA-256 digest of one of the bundle's files.
func (b *Bundle) Digest(path string) string {
	if sum, elsewhere := b.digests[path]; elsewhere {
		return sum
	}
	return host.Digest(b.shared[path])
}

// String returns a placeholder, so that the keys cannot be printed.
func (b *Bundle) String() string { return "(the cluster's keys)" }

// Format prints the placeholder for every verb.
func (b *Bundle) Format(f fmt.State, _ rune) { fmt.Fprint(f, b.String()) }

// MarshalText returns the placeholder.
func (b *Bundle) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// Fingerprint returns that of the cluster's CA which signs.
func (b *Bundle) Fingerprint() string { return pki.Fingerprint(b.Authority(pki.ClusterCA).Cert) }

package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/renameio/v2"
	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Lock pins the expected digests of release files (binaries, archives and manifests) and of images. It is stored in
// a lock file next to the inventory.
type Lock struct {
	SchemaVersion int `json:"schema_version"`
	// Files maps the path of a release to its digest, "sha256:" and 64 hexadecimal digits.
	Files map[string]string `json:"files"`
	// Images maps an image with its tag to its digest. Lock files of older versions of drover have
	// none.
	Images map[string]string `json:"images,omitempty"`
}

var digestForm = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// ReadLock reads a lock file. If it does not exist, the lock is empty.
func ReadLock(path string) (Lock, error) {
	l := Lock{SchemaVersion: 1, Files: map[string]string{}}
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return l, fmt.Errorf("artifact lock: %w", err)
	}
	if err := json.Unmarshal(content, &l); err != nil {
		return l, fmt.Errorf("artifact lock %s: %w", path, err)
	}
	if l.SchemaVersion != 1 {
		return l, fmt.Errorf("artifact lock %s: schema_version %d: this drover reads 1", path, l.SchemaVersion)
	}
	for _, of := range []map[string]string{l.Files, l.Images} {
		for what, digest := range of {
			if !digestForm.MatchString(digest) {
				return l, fmt.Errorf("artifact lock %s: %s: %q is not a digest: want sha256: and 64 hexadecimal digits", path, what, digest)
			}
		}
	}
	return l, nil
}

// Write writes the lock file.
func (l Lock) Write(path string) error {
	content, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	return renameio.WriteFile(path, append(content, '\n'), 0o644)
}

// MissingError is returned if the lock lacks digests of releases.
type MissingError struct {
	Paths []string
	// Unwritten means that the version of Paths[0] comes from the running cluster, because the inventory sets
	// none.
	Unwritten bool
}

func (e *MissingError) Error() string {
	first := ""
	if e.Unwritten {
		first = "write the cluster's version of it into the inventory, and "
	}
	return fmt.Sprintf("the lock file has no digest for %d releases, the first is %s: %srun `drover artifacts lock` to download them and record their digests, and compare those with the published ones",
		len(e.Paths), e.Paths[0], first)
}

// Check returns a *MissingError if the lock lacks digests of releases.
func (l Lock) Check(releases []Release) error {
	var missing []string
	for _, r := range releases {
		if l.Files[r.Path] == "" {
			missing = append(missing, r.Path)
		}
	}
	if len(missing) > 0 {
		return &MissingError{Paths: missing}
	}
	return nil
}

// Fetcher downloads releases.
type Fetcher struct {
	Client  *http.Client
	Cluster *inventory.Cluster
	// Cache is a directory for small releases, so that reading the state of a cluster needs no
	// mirror. Empty disables the cache.
	Cache string
}

// NewFetcher returns a Fetcher that downloads to this machine. cache is a directory, or "" for none.
func NewFetcher(c *inventory.Cluster, cache string) Fetcher {
	dialer := net.Dialer{Timeout: wait.Factor(c.TimeoutFactor).Times(10 * time.Second)}
	return Fetcher{Cluster: c, Cache: cache, Client: &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: dialer.Timeout},
	}}
}

// maxDownloads is the number of parallel downloads.
const maxDownloads = 4

// Extend downloads releases and returns a copy of l with their digests. Existing entries stay, including those of
// other versions, which hosts may still use. A digest that differs from the pinned one is an error, unless replace
// is set. One that differs from the publisher's checksum file is always an error. report is called for each
// release; published is true if that file confirmed the digest, and came from the publisher's own site.
func (l Lock) Extend(ctx context.Context, f Fetcher, releases []Release, replace bool, report func(r Release, digest string, published bool)) (Lock, error) {
	out := Lock{SchemaVersion: 1, Files: map[string]string{}, Images: l.Images}
	maps.Copy(out.Files, l.Files) // l.Files is nil if the lock file has "files": null
	digests, published := make([]string, len(releases)), make([]bool, len(releases))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxDownloads)
	for i, r := range releases {
		g.Go(func() error {
			h := sha256.New()
			if err := f.fetch(ctx, ReleaseDownload(f.Cluster, r), h); err != nil {
				return err
			}
			digests[i] = "sha256:" + hex.EncodeToString(h.Sum(nil))
			if known := l.Files[r.Path]; known != "" && known != digests[i] && !replace {
				return &DigestError{URL(f.Cluster, r), known, digests[i]}
			}
			sum, own := f.listed(ctx, r)
			if published[i] = own; sum != "" && sum != digests[i] {
				return fmt.Errorf("%s has digest %s, but %s says %s: it is not the published file", URL(f.Cluster, r), digests[i], URL(f.Cluster, Release{Path: r.sums()}), sum)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return l, err
	}
	for i, r := range releases {
		out.Files[r.Path] = digests[i]
		report(r, digests[i], published[i])
	}
	return out, nil
}

// sumLine matches a line of a file with digests: a digest, usually followed by a file name.
var sumLine = regexp.MustCompile(`^([0-9a-f]{64})(?:\s+\*?(?:\./)?(\S+))?$`)

// listed returns the digest in the checksum file of a release, or "" if it is not available. own means that the file came
// from the publisher: not from a mirror, and by TLS through every redirect.
func (f Fetcher) listed(ctx context.Context, r Release) (sum string, own bool) {
	own = f.Cluster.Artifacts.Mirror == ""
	client := *f.Client
	client.CheckRedirect = func(to *http.Request, via []*http.Request) error {
		if own = own && to.URL.Scheme == "https"; len(via) >= 10 {
			return http.ErrUseLastResponse
		}
		return nil
	}
	f.Client = &client
	var content limitedBuffer
	if r.sums() == "" || f.fetch(ctx, ReleaseDownload(f.Cluster, Release{Path: r.sums()}), &content) != nil {
		return "", false
	}
	for line := range strings.Lines(string(content.bytes)) {
		if m := sumLine.FindStringSubmatch(strings.TrimSpace(line)); m != nil && (m[2] == "" || path.Base(m[2]) == path.Base(r.Path)) {
			return "sha256:" + m[1], own
		}
	}
	return "", false
}

// DigestFix says what to do about a release whose digest differs from the lock.
const DigestFix = "compare both digests with the published one; if the mirror is wrong, fix it; if the lock file is wrong, run `drover artifacts lock --replace`"

// DigestError is returned for a release whose digest differs from the lock.
type DigestError struct{ URL, Want, Have string }

func (e *DigestError) Error() string {
	return diag.FixBelow.Join(fmt.Sprintf("%s has digest %s, but the lock file says %s: it was changed in transit or on the mirror",
		e.URL, e.Have, e.Want), DigestFix)
}

// Small returns the verified content of a release that fits into memory, such as a manifest, from
// the cache, the bundle or the mirror.
func (f Fetcher) Small(ctx context.Context, r Release, lock Lock) ([]byte, error) {
	want := lock.Files[r.Path]
	cached := filepath.Join(f.Cache, strings.ReplaceAll(want, ":", "-"))
	if f.Cache != "" && want != "" {
		if content, err := os.ReadFile(cached); err == nil && host.Digest(content) == want {
			return content, nil
		}
	}
	var content limitedBuffer
	if err := f.Release(ctx, ReleaseDownload(f.Cluster, r), want, &content); err != nil {
		return nil, err
	}
	if f.Cache != "" {
		// If the cache cannot be written, the release is downloaded again the next time.
		if err := os.MkdirAll(f.Cache, 0o755); err == nil {
			_ = renameio.WriteFile(cached, content.bytes, 0o644)
		}
	}
	return content.bytes, nil
}

// limitedBuffer is a writer with a maximum size of 16 MiB.
type limitedBuffer struct{ bytes []byte }

func (l *limitedBuffer) Write(p []byte) (int, error) {
	if len(l.bytes)+len(p) > 16<<20 {
		return 0, errors.New("larger than 16 MiB")
	}
	l.bytes = append(l.bytes, p...)
	return len(p), nil
}

// stallLimit is how long a download may bring no data.
const stallLimit = 10 * time.Minute

// arrivals is set by each write.
type arrivals struct{ atomic.Bool }

func (a *arrivals) Write(p []byte) (int, error) {
	a.Store(true)
	return len(p), nil
}

// whileArriving returns a context that ends when nothing was written to data for stallLimit.
func whileArriving(ctx context.Context) (_ context.Context, data *arrivals, _ context.CancelFunc) {
	data = new(arrivals)
	ctx, cancel := wait.While(ctx, wait.Stretch(ctx, stallLimit), func(context.Context) bool { return data.Swap(false) })
	return ctx, data, cancel
}

// fetch downloads a release and writes it to to. It does not verify a digest.
func (f Fetcher) fetch(ctx context.Context, d Download, to io.Writer) error {
	ctx, data, cancel := whileArriving(ctx)
	defer cancel()
	resp, failure := f.request(ctx, http.MethodGet, d)
	if failure != nil {
		return failure
	}
	defer resp.Body.Close()
	n, err := io.Copy(to, io.TeeReader(resp.Body, data))
	if err != nil {
		return fmt.Errorf("fetch %s: %w", d.URL, err)
	}
	if resp.ContentLength >= 0 && n != resp.ContentLength {
		return fmt.Errorf("fetch %s: received %d of %d bytes", d.URL, n, resp.ContentLength)
	}
	return nil
}

// verified is like fetch, but returns a *DigestError if the release has another digest.
func (f Fetcher) verified(ctx context.Context, d Download, digest string, to io.Writer) error {
	h := sha256.New()
	if err := f.fetch(ctx, d, io.MultiWriter(to, h)); err != nil {
		return err
	}
	if have := "sha256:" + hex.EncodeToString(h.Sum(nil)); have != digest {
		return &DigestError{d.URL, digest, have}
	}
	return nil
}

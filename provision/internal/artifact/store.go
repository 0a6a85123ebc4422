package artifact

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/droverctl/drover/provision/host"
)

// maxUploads is the number of hosts that receive releases at once. They share the bandwidth of this
// machine, so a higher number would not be faster.
const maxUploads = 8

// Store holds the release files (binaries and archives) that drover uploads to hosts. Each is downloaded once,
// when the first host needs it, and verified before it is sent.
type Store struct {
	fetcher Fetcher
	slots   chan struct{} // semaphore for maxUploads

	mu        sync.Mutex
	files     map[string]*storedRelease // by URL and digest
	hostSlots map[string]chan struct{}  // limits each host to one upload
}

// storedRelease is a release that is available or being downloaded.
type storedRelease struct {
	done chan struct{} // closed when the other fields are final
	file *os.File
	size int64
	err  error
}

// NewStore creates an empty store.
func NewStore(f Fetcher) *Store {
	return &Store{fetcher: f, slots: make(chan struct{}, maxUploads), files: map[string]*storedRelease{}, hostSlots: map[string]chan struct{}{}}
}

// Send uploads a release to a file on a host, which verifies it. digest is "sha256:" and 64
// hexadecimal digits.
func (s *Store) Send(ctx context.Context, h host.Writer, url, digest, path string) error {
	f, err := s.get(ctx, url, digest)
	if err != nil {
		return fmt.Errorf("%s: %w", h.Name(), err)
	}
	// Take the host's own slot first, so that a host that needs many releases occupies only one of the shared
	// slots.
	for _, place := range []chan struct{}{s.hostSlot(h.Name()), s.slots} {
		select {
		case place <- struct{}{}:
			defer func() { <-place }()
		case <-ctx.Done():
			return fmt.Errorf("%s: waiting to send %s: %w", h.Name(), url, context.Cause(ctx))
		}
	}
	content := host.Content{ReaderAt: f.file, Size: f.size, SHA256: strings.TrimPrefix(digest, "sha256:")}
	return h.Upload(ctx, path, content, host.FileMeta{Mode: 0o600})
}

func (s *Store) hostSlot(name string) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hostSlots[name] == nil {
		s.hostSlots[name] = make(chan struct{}, 1)
	}
	return s.hostSlots[name]
}

// get returns a release. The first caller downloads it; the others wait and get the same result or error.
func (s *Store) get(ctx context.Context, url, digest string) (*storedRelease, error) {
	s.mu.Lock()
	key := url + " " + digest
	f, there := s.files[key]
	if !there {
		f = &storedRelease{done: make(chan struct{})}
		s.files[key] = f
	}
	s.mu.Unlock()
	if !there {
		for try := 1; ; try++ { // retry like hosts that download by themselves
			f.file, f.size, f.err = s.fetcher.download(ctx, url, digest)
			if f.err == nil || try == 3 || ctx.Err() != nil || errors.As(f.err, new(*DigestError)) {
				break
			}
		}
		close(f.done)
	}
	select {
	case <-f.done:
		return f, f.err
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting for %s: %w", url, context.Cause(ctx))
	}
}

// Close deletes the files.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, f := range s.files {
		if <-f.done; f.file != nil {
			errs = append(errs, f.file.Close())
		}
	}
	clear(s.files)
	return errors.Join(errs...)
}

// download downloads a release into an unlinked file, which disappears when this process ends. It does
// not use /tmp, which is often in memory.
func (f Fetcher) download(ctx context.Context, url, digest string) (_ *os.File, size int64, err error) {
	dir := os.Getenv("TMPDIR")
	if dir == "" {
		dir = "/var/tmp"
	}
	file, err := os.CreateTemp(dir, "drover-release-")
	if err != nil {
		return nil, 0, fmt.Errorf("keeping %s: %w", url, err)
	}
	defer func() {
		if err != nil {
			file.Close()
		}
	}()
	if err := os.Remove(file.Name()); err != nil {
		return nil, 0, fmt.Errorf("keeping %s: %w", url, err)
	}
	h := sha256.New()
	if err := f.fetch(ctx, url, io.MultiWriter(file, h)); err != nil {
		return nil, 0, err
	}
	if have := "sha256:" + hex.EncodeToString(h.Sum(nil)); have != digest {
		return nil, 0, &DigestError{url, digest, have}
	}
	size, err = file.Seek(0, io.SeekCurrent)
	return file, size, err
}

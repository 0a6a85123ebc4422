package artifact

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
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
	sum  string // 64 hexadecimal digits
	err  error
}

// NewStore creates an empty store.
func NewStore(f Fetcher) *Store {
	return &Store{fetcher: f, slots: make(chan struct{}, maxUploads), files: map[string]*storedRelease{}, hostSlots: map[string]chan struct{}{}}
}

// Send uploads a release to a file on a host, which verifies it. digest is "sha256:" and 64
// hexadecimal digits.
func (s *Store) Send(ctx context.Context, h host.Writer, d Download, digest, path string) error {
	return s.send(ctx, h, d.URL, digest, path, func(to io.Writer) error { return s.fetcher.Release(ctx, d, digest, to) })
}

// SendImage uploads an image of the bundle to a file on a host; see Fetcher.BundledImage.
func (s *Store) SendImage(ctx context.Context, h host.Writer, image, path string) error {
	return s.send(ctx, h, image, "", path, func(to io.Writer) error { return s.fetcher.BundledImage(image, to) })
}

// send uploads what write writes. name and digest identify that.
func (s *Store) send(ctx context.Context, h host.Writer, name, digest, path string, write func(io.Writer) error) error {
	f, err := s.get(ctx, name, digest, write)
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
			return fmt.Errorf("%s: waiting to send %s: %w", h.Name(), name, context.Cause(ctx))
		}
	}
	content := host.Content{ReaderAt: f.file, Size: f.size, SHA256: f.sum}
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
func (s *Store) get(ctx context.Context, name, digest string, write func(io.Writer) error) (*storedRelease, error) {
	s.mu.Lock()
	key := name + " " + digest
	f, there := s.files[key]
	if !there {
		f = &storedRelease{done: make(chan struct{})}
		s.files[key] = f
	}
	s.mu.Unlock()
	if !there {
		for try := 1; ; try++ { // retry like hosts that download by themselves
			f.err = f.keep(name, write)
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
		return nil, fmt.Errorf("waiting for %s: %w", name, context.Cause(ctx))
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

// keep stores what write writes in an unlinked file, which disappears when this process ends. It does
// not use /tmp, which is often in memory.
func (r *storedRelease) keep(name string, write func(io.Writer) error) (err error) {
	file, err := os.CreateTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "drover-release-")
	if err != nil {
		return fmt.Errorf("keeping %s: %w", name, err)
	}
	defer func() {
		if err != nil {
			file.Close()
		}
	}()
	if err := os.Remove(file.Name()); err != nil {
		return fmt.Errorf("keeping %s: %w", name, err)
	}
	h := sha256.New()
	if err := write(io.MultiWriter(file, h)); err != nil {
		return err
	}
	if r.size, err = file.Seek(0, io.SeekCurrent); err == nil {
		r.file, r.sum = file, hex.EncodeToString(h.Sum(nil))
	}
	return err
}

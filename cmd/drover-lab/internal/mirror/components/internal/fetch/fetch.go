package fetch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// maxSums is the size limit of a checksum file, in bytes. The largest known one has a few kilobytes.
const maxSums = 1 << 20

// stall is how long a transfer may receive no data before it is aborted.
const stall = time.Minute

// Source is where release files are fetched from.
type Source struct {
	// Mirror is the base URL of a mirror that serves files as MIRROR/HOST/PATH. If it is empty, files are
	// downloaded from upstream.
	Mirror string
	Client *http.Client
	// Stall overrides the default of one minute without data.
	Stall time.Duration
}

// File is a release file to download, with the sources of its expected digest.
type File struct {
	Path string // upstream URL without "https://"
	// Sums is the path of upstream's checksum file. If there is none, Sums is empty and Pinned must be set.
	Sums string
	// Pinned is the SHA-256 that drover-lab's source code specifies for the file, if any.
	Pinned string
}

// DigestError means that a downloaded file has the wrong digest.
type DigestError struct {
	URL, Want, Got string
	By             string // the source of Want
}

func (e *DigestError) Error() string {
	return fmt.Sprintf("%s: its SHA-256 is %s, but %s says %s: the file was changed or damaged on its way; try again, and if it stays so do not use this source",
		e.URL, e.Got, e.By, e.Want)
}

// Get downloads f to the local file dst, which exists afterwards only if every
// digest matched, and returns the digest.
func (s Source) Get(ctx context.Context, f File, dst string) (string, error) {
	if f.Sums == "" && f.Pinned == "" {
		return "", fmt.Errorf("%s: there is no digest to check it against", f.Path)
	}
	published := ""
	if f.Sums != "" {
		var err error
		if published, err = s.published(ctx, f); err != nil {
			return "", err
		}
	}
	got, err := s.download(ctx, f.Path, dst)
	if err != nil {
		return "", err
	}
	for _, promise := range []struct{ by, want string }{{s.url(f.Sums), published}, {"the digest pinned in drover-lab", f.Pinned}} {
		if promise.want != "" && promise.want != got {
			return "", errors.Join(&DigestError{URL: s.url(f.Path), Want: promise.want, Got: got, By: promise.by}, os.Remove(dst))
		}
	}
	return got, nil
}

// Has returns nil if the source serves a file at path. It does not read the content.
func (s Source) Has(ctx context.Context, path string) error {
	body, _, err := s.open(ctx, path)
	if err != nil {
		return err
	}
	return body.Close()
}

func (s Source) url(path string) string {
	if s.Mirror != "" {
		return strings.TrimRight(s.Mirror, "/") + "/" + path
	}
	return "https://" + path
}

// published returns the digest of f from upstream's checksum file.
func (s Source) published(ctx context.Context, f File) (string, error) {
	limit := cmp.Or(s.Stall, stall) // the file is tiny, so this limits the whole request
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("nothing arrived for %v", limit))
	defer cancel()
	body, _, err := s.open(ctx, f.Sums)
	if err != nil {
		return "", err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, maxSums))
	if err != nil {
		return "", fmt.Errorf("%s: %w", s.url(f.Sums), err)
	}
	name := filepath.Base(f.Path)
	if digest := findSum(string(text), name); digest != "" {
		return digest, nil
	}
	return "", fmt.Errorf("%s: holds no SHA-256 of %s", s.url(f.Sums), name)
}

// findSum returns the digest of the file name from text, or "". text is the output of sha256sum, or a bare digest.
func findSum(text, name string) string {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || len(fields) > 2 || !isSum(fields[0]) {
			continue
		}
		if len(fields) == 1 || filepath.Base(strings.TrimPrefix(fields[1], "*")) == name {
			return strings.ToLower(fields[0])
		}
	}
	return ""
}

func isSum(s string) bool {
	raw, err := hex.DecodeString(s)
	return err == nil && len(raw) == sha256.Size
}

// download saves the remote file at path to dst and returns its digest. It removes dst if the transfer fails.
func (s Source) download(ctx context.Context, path, dst string) (digest string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := cmp.Or(s.Stall, stall)
	watch := time.AfterFunc(limit, func() { cancel(fmt.Errorf("nothing arrived for %v", limit)) })
	defer watch.Stop()
	body, length, err := s.open(ctx, path)
	if err != nil {
		return "", err
	}
	defer body.Close()
	if err := os.MkdirAll(filepath.Dir(dst), 0o755); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	out, err := os.Create(dst)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	defer func() {
		if err = errors.Join(err, out.Close()); err != nil {
			err = errors.Join(err, os.Remove(dst))
		}
	}()
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(out, sum, alive{watch, limit}), body)
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return "", fmt.Errorf("%s: the transfer ended after %s: %w; try again", s.url(path), of(n, length), err)
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

// alive is a writer that resets the stall timer on each write, so that the timer fires only if no data arrives.
type alive struct {
	timer *time.Timer
	limit time.Duration
}

func (a alive) Write(p []byte) (int, error) {
	a.timer.Reset(a.limit)
	return len(p), nil
}

// of formats how many bytes of a transfer arrived. length is the total, or negative if unknown.
func of(n, length int64) string {
	if length < 0 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%d of %d bytes", n, length)
}

// open requests the file at path, and returns the response body and its Content-Length.
func (s Source) open(ctx context.Context, path string) (io.ReadCloser, int64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url(path), nil)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", s.url(path), err)
	}
	client := s.Client
	if client == nil {
		client = http.DefaultClient
	}
	resp, err := client.Do(req)
	if err != nil && ctx.Err() != nil {
		return nil, 0, fmt.Errorf("%s: %w", s.url(path), context.Cause(ctx))
	}
	if err != nil {
		return nil, 0, fmt.Errorf("download: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, 0, errors.Join(
			fmt.Errorf("%s: the server answers %s", s.url(path), resp.Status), resp.Body.Close())
	}
	return resp.Body, resp.ContentLength, nil
}

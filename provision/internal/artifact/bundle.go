package artifact

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/droverctl/drover/inventory/diag"
)

// This file writes and reads bundles. A bundle is a ZIP archive with each release, and each manifest and layer of
// each image, under its digest. Nothing in it is trusted: all is reached from the digests of the lock file.

// blobPath returns the name of a blob in a bundle, which is also that in an OCI image layout.
func blobPath(digest string) string { return "blobs/" + strings.Replace(digest, ":", "/", 1) }

// blobs writes the content that has a digest. It need not verify it.
type blobs func(digest string, isManifest bool, to io.Writer) error

// verified is like from, but fails if the content has another digest.
func (from blobs) verified(digest string, isManifest bool, to io.Writer) error {
	h := sha256.New()
	if err := from(digest, isManifest, io.MultiWriter(to, h)); err != nil {
		return err
	}
	if have := "sha256:" + hex.EncodeToString(h.Sum(nil)); have != digest {
		return fmt.Errorf("what should have the digest %s has %s", digest, have)
	}
	return nil
}

// blob is a part of an image.
type blob struct {
	v1.Descriptor
	manifest []byte // its verified content, if it is a manifest or an index
}

// parts returns what hosts need of the image with a digest: its manifest or index first, and of an index only what is for
// their platform. The index itself stays whole, and so keeps its digest.
func (from blobs) parts(digest string) ([]blob, error) {
	var text limitedBuffer
	if err := from.verified(digest, true, &text); err != nil {
		return nil, err
	}
	var m struct {
		MediaType         types.MediaType
		Manifests, Layers []v1.Descriptor
		Config            v1.Descriptor
	}
	hash, err := v1.NewHash(digest)
	if err = cmp.Or(err, json.Unmarshal(text.bytes, &m)); err != nil {
		return nil, fmt.Errorf("the manifest %s: %w", digest, err)
	}
	own := blob{v1.Descriptor{MediaType: cmp.Or(m.MediaType, types.OCIImageIndex), Digest: hash, Size: int64(len(text.bytes))}, text.bytes}
	if m.Manifests == nil {
		own.MediaType = cmp.Or(m.MediaType, types.OCIManifestSchema1)
		all := []blob{own}
		for _, d := range append(m.Layers, m.Config) {
			all = append(all, blob{Descriptor: d})
		}
		return all, nil
	}
	all := []blob{own}
	for _, d := range m.Manifests {
		if d.Platform == nil || d.Platform.OS == "linux" && d.Platform.Architecture == "amd64" {
			more, err := from.parts(d.Digest.String())
			if err != nil {
				return nil, err
			}
			all = append(all, more...)
		}
	}
	if len(all) == 1 {
		return nil, errors.New("it is not for linux/amd64")
	}
	return all, nil
}

// write writes a part of an image, and verifies it.
func (from blobs) write(b blob, to io.Writer) error {
	if b.manifest != nil {
		_, err := to.Write(b.manifest)
		return err
	}
	return from.verified(b.Digest.String(), false, to)
}

// WriteBundle downloads releases, and images as Lock.Image names them, verifies them against the lock, and writes a bundle.
// done is called after each.
func (f Fetcher) WriteBundle(ctx context.Context, to io.Writer, lock Lock, releases []Release, images []string, done func(name, digest string)) error {
	out, written := zip.NewWriter(to), map[string]bool{}
	add := func(digest string, write func(io.Writer) error) error {
		if written[digest] {
			return nil
		}
		written[digest] = true
		w, err := out.CreateHeader(&zip.FileHeader{Name: blobPath(digest), Method: zip.Store})
		if err != nil {
			return err
		}
		return write(w)
	}
	for _, r := range releases {
		d, digest := ReleaseDownload(f.Cluster, r), lock.Files[r.Path]
		if err := add(digest, func(w io.Writer) error { return f.verified(ctx, d, digest, w) }); err != nil {
			return err
		}
		done(d.Name, digest)
	}
	for _, image := range images {
		tagged, digest, _ := strings.Cut(image, "@")
		from := f.registryBlobs(ctx, ImageDownload(f.Cluster, image))
		parts, err := from.parts(digest)
		for _, b := range parts {
			if err == nil {
				err = add(b.Digest.String(), func(w io.Writer) error { return from.write(b, w) })
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", tagged, err)
		}
		done(tagged, digest)
	}
	return out.Close()
}

// registryBlobs returns the blobs of the repository of an image.
func (f Fetcher) registryBlobs(ctx context.Context, d Download) blobs {
	return func(digest string, isManifest bool, to io.Writer) error {
		ctx, data, cancel := whileArriving(ctx)
		defer cancel()
		ref, options, err := f.reference(ctx, d, true)
		if err != nil {
			return err
		}
		var content io.ReadCloser
		if isManifest {
			var got *remote.Descriptor
			if got, err = remote.Get(ref.Context().Digest(digest), options...); err == nil {
				content = io.NopCloser(bytes.NewReader(got.Manifest))
			}
		} else {
			var layer v1.Layer
			if layer, err = remote.Layer(ref.Context().Digest(digest), options...); err == nil {
				content, err = layer.Compressed()
			}
		}
		if err != nil {
			return d.registryFailed(err)
		}
		defer content.Close()
		_, err = io.Copy(io.MultiWriter(to, data), content)
		return err
	}
}

// IsBundle reports whether the file at path begins as a bundle does.
func IsBundle(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 64)) // a ZIP header of 30 bytes, and the first name
	return bytes.HasPrefix(start, []byte("PK")) && bytes.Contains(start, []byte(blobPath("sha256:")))
}

// bundleFix says what to do about a bundle that cannot be used.
const bundleFix = "copy the file again, or write it anew with `drover artifacts bundle` from this inventory and its lock file"

// fromBundle calls read with the blobs of the inventory's bundle. what names what it reads, for errors.
func (f Fetcher) fromBundle(what string, read func(blobs) error) error {
	path := f.Cluster.Artifacts.Bundle
	archive, err := zip.OpenReader(path)
	if err == nil {
		defer archive.Close()
		err = read(func(digest string, _ bool, to io.Writer) error {
			content, err := archive.Open(blobPath(digest))
			if err != nil {
				return errLacks
			}
			defer content.Close()
			_, err = io.Copy(to, content)
			return err
		})
	}
	switch file := new(fs.PathError); {
	case err == nil:
		return nil
	case errors.As(err, &file): // this machine's own trouble
		err = fmt.Errorf("reading the bundle: %w", err)
	case errors.Is(err, errLacks):
		err = fmt.Errorf("the bundle %s lacks %s", path, what)
	case archive == nil:
		err = fmt.Errorf("the bundle %s is damaged or cut short: %w", path, err)
	default:
		err = fmt.Errorf("the bundle %s is damaged at %s: %w", path, what, err)
	}
	return diag.WithFix(err, bundleFix)
}

var errLacks = errors.New("not in the bundle")

// Release writes the release with a digest, from the inventory's bundle or else from its server, and verifies it.
func (f Fetcher) Release(ctx context.Context, d Download, digest string, to io.Writer) error {
	if f.Cluster.Artifacts.Bundle == "" {
		return f.verified(ctx, d, digest, to)
	}
	return f.fromBundle(d.Name, func(from blobs) error { return from.verified(digest, false, to) })
}

// BundledImage writes an image of the inventory's bundle as an OCI archive for containerd, and verifies it. image is
// NAME:TAG@DIGEST. The archive names it NAME@DIGEST: by NAME:TAG the kubelet would not find it.
func (f Fetcher) BundledImage(image string, to io.Writer) error {
	tagged, digest, pinned := strings.Cut(image, "@")
	if !pinned {
		return Unpinned(image)
	}
	return f.fromBundle(tagged, func(from blobs) error {
		parts, err := from.parts(digest)
		if err != nil {
			return err
		}
		named := parts[0].Descriptor
		named.Annotations = map[string]string{"io.containerd.image.name": Pulled(image)}
		text, err := json.Marshal(v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex, Manifests: []v1.Descriptor{named}})
		out := tar.NewWriter(to)
		add := func(name string, b blob) {
			if err == nil {
				err = out.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: cmp.Or(int64(len(b.manifest)), b.Size)})
			}
			if err == nil {
				err = from.write(b, out)
			}
		}
		add("oci-layout", blob{manifest: []byte(`{"imageLayoutVersion":"1.0.0"}`)})
		add("index.json", blob{manifest: text})
		for _, b := range parts {
			add(blobPath(b.Digest.String()), b)
		}
		return cmp.Or(err, out.Close())
	})
}

// Unpinned returns the error for an image whose digest is needed, and not in the lock file.
func Unpinned(image string) error {
	return diag.WithFix(fmt.Errorf("the lock file has no digest for %s from where this inventory takes it", image),
		"run `drover artifacts lock`, also after a change of its mirror; if that cannot be reached from here, see `drover help offline`")
}

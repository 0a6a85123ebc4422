package desired

import (
	"bytes"
	"fmt"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
)

// renderings caches rendered files by their input. A thousand hosts have mostly the same files. Each file is thus
// rendered, digested and stored once. It is not safe for concurrent use.
type renderings map[string][]rendering

// rendering is a rendered file with its digests. digest is that of the equivalent form that older versions of
// drover wrote (manifests.Former). Files are compared by it, so that upgrading drover restarts no service.
// ownDigest is the digest of the actual content, and is empty if the two are equal.
type rendering struct {
	manifests.File
	digest, ownDigest string
}

// all returns the result of render, cached under from, the value that determines the files' content.
func (r renderings) all(from any, render func() ([]manifests.File, error)) ([]rendering, error) {
	// The printed form, with the type and sorted maps, identifies a value.
	key := fmt.Sprintf("%T %+v", from, from)
	if have, ok := r[key]; ok {
		return have, nil
	}
	files, err := render()
	if err != nil {
		return nil, err
	}
	out := make([]rendering, len(files))
	for i, f := range files {
		out[i] = withDigests(f)
	}
	r[key] = out
	return out, nil
}

// withDigests computes the digests of a rendered file.
func withDigests(f manifests.File) rendering {
	former := manifests.Former(f.Content)
	r := rendering{File: f, digest: host.Digest(former)}
	if !bytes.Equal(former, f.Content) {
		r.ownDigest = host.Digest(f.Content)
	}
	return r
}

// one is like all, for a single file.
func (r renderings) one(from any, render func() (manifests.File, error)) (rendering, error) {
	files, err := r.all(from, func() ([]manifests.File, error) {
		f, err := render()
		return []manifests.File{f}, err
	})
	if err != nil {
		return rendering{}, err
	}
	return files[0], nil
}

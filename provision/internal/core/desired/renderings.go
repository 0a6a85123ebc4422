package desired

import (
	"fmt"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
)

// renderings caches rendered files by their input. A thousand hosts have mostly the same files. Each file is thus
// rendered, digested and stored once. It is not safe for concurrent use.
type renderings map[string][]rendering

// rendering is a rendered file with the digests of a resource.File.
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
		out[i] = rendering{File: f, digest: host.Digest(f.Content)}
	}
	r[key] = out
	return out, nil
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

package artifact

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// PauseImage returns the image that holds the namespaces of a pod.
func PauseImage(c *inventory.Cluster) string { return "registry.k8s.io/pause:" + c.Pause.Version }

// CoreDNSImage returns the image of the cluster DNS.
func CoreDNSImage(c *inventory.Cluster) string {
	return "registry.k8s.io/coredns/coredns:v" + c.CoreDNS.Version
}

// Registries returns the public registries that are replaced by the mirror registry, if the inventory sets one.
func Registries() []string { return []string{"docker.io", "registry.k8s.io", "quay.io"} }

// mirrored reports whether hosts pull an image from the inventory's mirror registry.
func mirrored(c *inventory.Cluster, image string) bool {
	registry, _, _ := strings.Cut(image, "/")
	return c.Artifacts.Registry != "" && slices.Contains(Registries(), registry)
}

// source returns an image's key in the lock file. If the inventory sets a mirror registry, the key includes
// it: the copy there may have another digest, and clusters with different mirrors may share a lock file.
func source(c *inventory.Cluster, image string) string {
	if mirrored(c, image) {
		return c.Artifacts.Registry + "/" + image
	}
	return image
}

// Image returns image, a name with a tag, followed by "@" and its digest if the lock file pins one for this
// cluster.
func (l Lock) Image(c *inventory.Cluster, image string) string {
	if digest := l.Images[source(c, image)]; digest != "" {
		return image + "@" + digest
	}
	return image
}

// OnQuay returns the name on quay.io of an image of Calico on Docker Hub, and any other name as it is.
func OnQuay(image string) string {
	if rest, ok := strings.CutPrefix(image, "docker.io/calico/"); ok {
		return "quay.io/calico/" + rest
	}
	return image
}

// CalicoImage returns the name by which hosts pull an image of Calico's manifest. That is the one on quay.io, because
// Docker Hub limits pulls. But a version that is locked on Docker Hub stays there, also if the mirror registry changes.
func (l Lock) CalicoImage(image string) string {
	for key := range l.Images {
		if strings.HasSuffix("/"+key, "/"+image) {
			return image
		}
	}
	return OnQuay(image)
}

// Pulled returns the name that containerd gives an image: with a digest, the tag is removed.
func Pulled(image string) string {
	tagged, digest, locked := strings.Cut(image, "@")
	if !locked {
		return image
	}
	return Untagged(tagged) + "@" + digest
}

// Untagged returns the name of an image without its tag.
func Untagged(image string) string {
	if at := strings.LastIndex(image, ":"); at > strings.LastIndex(image, "/") { // otherwise it is a port
		return image[:at]
	}
	return image
}

// ExtendImages returns a copy of l with the digests of images added. It queries the registry that hosts pull
// from. Existing digests are kept unless replace is set. The error lists the images that could not be resolved
// or are no longer available; all others are in the returned Lock even then.
func (l Lock) ExtendImages(ctx context.Context, f Fetcher, images []string, replace bool, report func(image, digest string)) (Lock, error) {
	digests, errs := make([]string, len(images)), make([]error, len(images))
	var all sync.WaitGroup
	for i, image := range images {
		known := l.Images[source(f.Cluster, image)]
		if replace {
			known = ""
		}
		all.Go(func() { digests[i], errs[i] = f.image(ctx, image, known) })
	}
	all.Wait()
	had := l.Images
	l.Images = map[string]string{}
	maps.Copy(l.Images, had)
	for i, image := range images {
		if errs[i] == nil {
			l.Images[source(f.Cluster, image)] = digests[i]
			report(image, digests[i])
		}
	}
	return l, errors.Join(errs...)
}

// imageLimit is the time limit for a request to a registry.
const imageLimit = time.Minute

// image returns the digest of an image in its registry. For an image with several platforms, it is
// the digest of the index. For a known digest, it only checks that it is available.
func (f Fetcher) image(ctx context.Context, image, known string) (string, error) {
	tag, err := name.NewTag(image)
	if err != nil {
		return "", err
	}
	from, asks := tag.Registry, registryTransport{RoundTripper: f.Client.Transport}
	if mirrored(f.Cluster, image) {
		asks.replaces, _, _ = strings.Cut(image, "/")
		asks.plain = f.Cluster.Artifacts.RegistryHTTP
		var options []name.Option
		if asks.plain {
			options = append(options, name.Insecure)
		}
		if from, err = name.NewRegistry(f.Cluster.Artifacts.Registry, options...); err != nil {
			return "", err
		}
	}
	repository := from.Repo(tag.RepositoryStr())
	var wanted name.Reference = repository.Tag(tag.TagStr())
	if known != "" {
		wanted = repository.Digest(known)
	}
	ctx, cancel := wait.WithTimeout(ctx, imageLimit)
	defer cancel()
	got, err := remote.Get(wanted, remote.WithContext(ctx), remote.WithTransport(asks))
	var answer *transport.Error
	switch answered := errors.As(err, &answer); {
	case err == nil:
		return got.Digest.String(), nil
	case known != "" && answered && answer.StatusCode == http.StatusNotFound:
		return "", diag.WithFix(fmt.Errorf("%s is locked as %s, which is no longer available on %s, so hosts without the image cannot pull it", image, known, from),
			"upload it again, or compare the current digest with the one that the publisher of the image lists and run `drover artifacts lock --replace-images`")
	case known != "":
		return known, nil // without an answer, the known digest stays valid
	case answered && answer.StatusCode == http.StatusNotFound:
		return "", fmt.Errorf("%s: %w", image, err)
	}
	return "", &host.UnreachableError{Host: from.String(), Op: "asking for the digest of " + image, Err: err}
}

// registryTransport sends registry requests as containerd on the hosts does: it passes the original registry
// to a mirror in ?ns=, and requires TLS unless the inventory allows plain HTTP.
type registryTransport struct {
	http.RoundTripper
	replaces string // the registry that this one replaces, if any
	plain    bool   // connections without TLS are allowed
}

func (p registryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" && !p.plain {
		return nil, errors.New("refused to connect without TLS: the inventory does not have artifacts { registry_http = true }")
	}
	if p.replaces != "" && strings.HasPrefix(r.URL.Path, "/v2/") {
		r = r.Clone(r.Context())
		query := r.URL.Query()
		query.Set("ns", p.replaces)
		r.URL.RawQuery = query.Encode()
	}
	return p.RoundTripper.RoundTrip(r)
}

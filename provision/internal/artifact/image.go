package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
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

// registryOf returns how hosts pull an image.
func registryOf(c *inventory.Cluster, image string) inventory.Registry {
	registry, _, _ := strings.Cut(image, "/")
	return c.Registry(registry)
}

// source returns an image's key in the lock file. If the image comes from a mirror, the key includes
// it: the copy there may have another digest, and clusters with different mirrors may share a lock file.
func source(c *inventory.Cluster, image string) string {
	if _, mirror, ok := strings.Cut(registryOf(c, image).Mirror, "://"); ok {
		return mirror + "/" + image
	}
	return image
}

// Proxy says how containerd reaches registries.
type Proxy struct {
	URL    string // of the inventory's proxy, or ""
	Except string // the hosts that are asked without it, separated by commas
	// Direct means that containerd uses not even the host's own proxy, because one registry replaces all public ones.
	Direct bool
}

// ProxyOf returns how containerd reaches the registries of an inventory. A mirror is never asked through its proxy.
func ProxyOf(c *inventory.Cluster) Proxy {
	if c.Containerd.Proxy == "" {
		return Proxy{Direct: c.Artifacts.Registry != ""}
	}
	except := []string{"localhost", "127.0.0.1"}
	for _, r := range c.AllRegistries() {
		if name, _, _ := strings.Cut(r.Host(), ":"); r.Mirror != "" && !slices.Contains(except[2:], name) {
			except = append(except, name)
		}
	}
	return Proxy{URL: c.Containerd.Proxy, Except: strings.Join(except, ",")}
}

// Image returns image, a name with a tag, followed by "@" and its digest if the lock file pins one for this
// cluster.
func (l Lock) Image(c *inventory.Cluster, image string) string {
	digest := l.Images[source(c, image)]
	if c.Artifacts.Bundle != "" { // it may have been written where the mirror cannot be reached
		digest = cmp.Or(digest, l.Images[image])
	}
	return strings.TrimSuffix(image+"@"+digest, "@")
}

// OnQuay returns the name on quay.io of an image of Calico on Docker Hub, and any other name as it is.
func OnQuay(image string) string {
	if rest, ok := strings.CutPrefix(image, "docker.io/calico/"); ok {
		return "quay.io/calico/" + rest
	}
	return image
}

// Aliases returns the further names under which pods may ask for a pinned image: workloads keep the tag, and the registry,
// with which they were made.
func Aliases(image string) []string {
	tagged, _, _ := strings.Cut(image, "@")
	names := []string{tagged}
	if rest, ok := strings.CutPrefix(image, "quay.io/calico/"); ok {
		onHub, _, _ := strings.Cut("docker.io/calico/"+rest, "@")
		names = append(names, onHub, Pulled("docker.io/calico/"+rest))
	}
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == Pulled(image) })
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
	had, told := l.Images, map[string]bool{}
	l.Images = map[string]string{}
	maps.Copy(l.Images, had)
	for i, image := range images {
		if errs[i] == nil {
			l.Images[source(f.Cluster, image)] = digests[i]
			report(image, digests[i])
		}
		if failure, ok := errs[i].(*Failure); ok && failure.Status != http.StatusNotFound {
			if told[failure.Cause()] {
				errs[i] = nil
			}
			told[failure.Cause()] = true
		}
	}
	return l, errors.Join(errs...)
}

// image returns the digest of an image in its registry. For an image with several platforms, it is
// the digest of the index. For a known digest, it only checks that it is available.
func (f Fetcher) image(ctx context.Context, image, known string) (string, error) {
	ctx, cancel := wait.WithTimeout(ctx, askLimit)
	defer cancel()
	d := ImageDownload(f.Cluster, strings.TrimSuffix(image+"@"+known, "@"))
	switch digest, failure := f.digestOf(ctx, d); {
	case failure == nil:
		return digest, nil
	case known != "" && failure.Status == http.StatusNotFound:
		return "", diag.WithFix(fmt.Errorf("%s is locked as %s, which is no longer available on %s, so hosts without the image cannot pull it", image, known, d.Server()),
			"upload it again with `drover artifacts copy`, or compare the current digest with the one that the publisher of the image lists and run `drover artifacts lock --replace-images`")
	case failure.Answered():
		return "", failure
	case known != "":
		return known, nil // without an answer, the known digest stays valid
	default:
		return "", &host.UnreachableError{Host: d.Server(), Op: "asking for the digest of " + image, Err: errors.New(failure.Words)}
	}
}

// ImageDownload returns the download of an image's manifest, from where hosts pull it. image is NAME:TAG, with or
// without @DIGEST.
func ImageDownload(c *inventory.Cluster, image string) Download {
	return imageAt(registryOf(c, image), image)
}

// imageAt is ImageDownload from a given registry.
func imageAt(r inventory.Registry, image string) Download {
	tagged, digest, _ := strings.Cut(image, "@")
	_, path, _ := strings.Cut(Untagged(tagged), "/")
	base, project := r.Server()
	url := base + "/v2/" + project + path + "/manifests/" + cmp.Or(digest, tagged[strings.LastIndex(tagged, ":")+1:])
	if r.Mirror != "" {
		url += "?ns=" + r.Name
	}
	return Download{Name: tagged, URL: url, Access: r.Access, Registry: r}
}

// LoginDownload returns the request that tries the login and the CA of a registry without an image.
func LoginDownload(r inventory.Registry) Download {
	base, _ := r.Server()
	return Download{URL: base + "/v2/", Access: r.Access, Registry: r}
}

// digestOf returns the digest of the manifest that d names.
func (f Fetcher) digestOf(ctx context.Context, d Download) (string, *Failure) {
	ref, options, err := f.reference(ctx, d, true)
	if err != nil {
		return "", d.failed(err)
	}
	head, err := remote.Head(ref, options...)
	if err == nil {
		return head.Digest.String(), nil
	}
	if errors.As(err, new(*url.Error)) { // no answer
		return "", d.failed(err)
	}
	got, err := remote.Get(ref, options...) // only GET brings the server's words, and not all servers tell a digest
	if err != nil {
		return "", d.registryFailed(err)
	}
	return got.Digest.String(), nil
}

// login tries the login and the CA of a LoginDownload.
func (f Fetcher) login(ctx context.Context, d Download) *Failure {
	registry, asks, login, err := f.registry(d, false)
	if err == nil {
		asks, err = transport.NewWithContext(ctx, registry, login, asks, nil)
	}
	if err != nil {
		return d.registryFailed(err)
	}
	resp, failure := d.do(ctx, &http.Client{Transport: asks}, http.MethodGet)
	if failure == nil {
		resp.Body.Close()
	}
	return failure
}

// reference returns the manifest that d names, and the options with which to ask its registry. pull is false for a push.
func (f Fetcher) reference(ctx context.Context, d Download, pull bool) (name.Reference, []remote.Option, error) {
	at, _, _ := strings.Cut(d.URL, "?")
	_, at, _ = strings.Cut(at, "/v2/")
	path, version, _ := strings.Cut(at, "/manifests/")
	registry, asks, login, err := f.registry(d, pull)
	var ref name.Reference = registry.Repo(path).Tag(version)
	if strings.Contains(version, ":") {
		ref = registry.Repo(path).Digest(version)
	}
	return ref, []remote.Option{
		remote.WithContext(ctx), remote.WithTransport(asks), remote.WithAuth(login),
		remote.WithRetryStatusCodes(http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout), // not a rate limit
	}, err
}

// registry returns the server of d, and how to reach it and log in there.
func (f Fetcher) registry(d Download, pull bool) (name.Registry, http.RoundTripper, authn.Authenticator, error) {
	asks := registryTransport{RoundTripper: f.transport(d.CA), plain: strings.HasPrefix(d.URL, "http://")}
	if pull && d.Registry.Mirror != "" {
		asks.replaces, asks.mirror = d.Registry.Name, d.Server()
	}
	var insecure []name.Option
	if asks.plain {
		insecure = append(insecure, name.Insecure)
	}
	login := authn.Anonymous
	if d.HasLogin() {
		login = authn.FromConfig(authn.AuthConfig{Username: d.User, Password: d.Password.Reveal(), RegistryToken: d.Token.Reveal()})
	}
	registry, err := name.NewRegistry(d.Server(), insecure...)
	return registry, asks, login, err
}

// registryFailed returns the Failure for an error of package remote.
func (d Download) registryFailed(err error) *Failure {
	answer, ok := errors.AsType[*transport.Error](err)
	if !ok {
		return d.failed(err)
	}
	// The body is only in the error's text, after its status.
	_, body, _ := strings.Cut(answer.Error(), fmt.Sprintf("%d %s: ", answer.StatusCode, http.StatusText(answer.StatusCode)))
	if len(answer.Errors) > 0 {
		body = answer.Errors[0].Message
	}
	return d.refused(answer.StatusCode, strings.NewReader(body))
}

// Copy puts an image with all its platforms into the mirror that hosts pull it from, under its tag, and returns a copy of l
// that pins it there. Its digest is the one that l has for the mirror, else for the image's own registry, else the one
// that the source has now. from is the URL of the source, or "" for the image's own registry. A login in push replaces that
// of the inventory.
func (l Lock) Copy(ctx context.Context, f Fetcher, image, from string, push inventory.Access) (Lock, error) {
	mirror := registryOf(f.Cluster, image)
	origin := inventory.Registry{Name: mirror.Name, Mirror: from}
	if own := f.Cluster.Registry(origin.Host()); own.Host() == origin.Host() {
		origin.Access = own.Access
	}
	if push.HasLogin() {
		push.CA = mirror.CA
		mirror.Access = push
	}
	key := source(f.Cluster, image)
	src, dst := imageAt(origin, strings.TrimSuffix(image+"@"+cmp.Or(l.Images[key], l.Images[image]), "@")), imageAt(mirror, image)
	ctx, data, cancel := whileArriving(ctx)
	defer cancel()
	ref, options, err := f.reference(ctx, src, true)
	if err != nil {
		return l, err
	}
	got, err := remote.Get(ref, options...)
	if err != nil {
		return l, diag.WithFix(errors.New(src.registryFailed(err).Text()),
			"give --from a registry that has the image and can be reached from here; its login and CA are those of the registry block for its host")
	}
	if ref, options, err = f.reference(ctx, dst, false); err != nil {
		return l, err
	}
	updates := make(chan v1.Update)
	go func() {
		for range updates { // Push closes it
			data.Store(true)
		}
	}()
	if err := remote.Push(ref, got, append(options, remote.WithProgress(updates))...); err != nil {
		failure := dst.registryFailed(err)
		if failure.Status == http.StatusUnauthorized || failure.Status == http.StatusForbidden || failure.Status == http.StatusMethodNotAllowed {
			return l, diag.WithFix(errors.New(failure.Text()), "give --user and --password-file of a user that may push there; a pull-through cache needs no copy")
		}
		return l, fmt.Errorf("copying %s from %s: %w", image, src.Server(), failure)
	}
	switch have, failure := f.digestOf(ctx, dst); {
	case failure != nil:
		return l, failure
	case have != got.Digest.String():
		return l, fmt.Errorf("%s has changed the digest of %s from %s to %s", dst.Server(), image, got.Digest, have)
	}
	had := l.Images
	l.Images = map[string]string{key: got.Digest.String()}
	maps.Copy(l.Images, had)
	return l, nil
}

// registryTransport sends registry requests as containerd on the hosts does: it passes the original registry
// to a mirror in ?ns=, and requires TLS unless the inventory allows plain HTTP.
type registryTransport struct {
	http.RoundTripper
	replaces, mirror string // the registry that is replaced, if any, and the host that replaces it
	plain            bool   // connections without TLS are allowed
}

func (p registryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" && !p.plain { // package remote tries that with a private address
		r = r.Clone(r.Context())
		r.URL.Scheme = "https"
	}
	if r.URL.Host == p.mirror && strings.HasPrefix(r.URL.Path, "/v2/") {
		r = r.Clone(r.Context())
		query := r.URL.Query()
		query.Set("ns", p.replaces)
		r.URL.RawQuery = query.Encode()
	}
	return p.RoundTripper.RoundTrip(r)
}

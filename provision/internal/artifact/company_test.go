package artifact

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// company is a registry with a token service, and a mirror that redirects to a second server. Both have a private CA.
type company struct {
	Fetcher
	origin string // URL of a public registry that has the image
	lock   Lock
	status atomic.Int64 // if not 0, the answer to each request for a manifest
	gets   atomic.Int64 // of manifests
}

const nodeImage = "quay.io/calico/node:v1"

var kubelet = Release{Component: "kubelet", Version: "1", Path: "dl.k8s.io/kubelet"}

func newCompany(t *testing.T) *company {
	quiet := func() http.Handler { return registry.New(registry.Logger(log.New(io.Discard, "", 0))) }
	co, images, origin := &company{}, quiet(), httptest.NewServer(quiet())
	second := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("the second server has got a login")
		}
		fmt.Fprint(w, "a kubelet")
	}))
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		isRegistry := strings.HasPrefix(r.URL.Path, "/v2/")
		switch status := int(co.status.Load()); {
		case isRegistry && r.Header.Get("Authorization") != "Bearer granted":
			w.Header().Set("WWW-Authenticate", `Bearer realm="https://`+r.Host+`/token",service="the registry"`)
			w.WriteHeader(http.StatusUnauthorized)
		case status != 0 && strings.Contains(r.URL.Path, "/manifests/"):
			http.Error(w, "<html><head><title>No</title></head><body>\x1b<h1>Come\nback later</h1></body></html>", status)
		case isRegistry:
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/manifests/") {
				co.gets.Add(1)
			}
			images.ServeHTTP(w, r)
		case user != "robot$k8s" || password != `pass "word\`:
			http.Error(w, `{"errors": [{"code": "UNAUTHORIZED", "message": "`+password+` is wrong"}]}`, http.StatusUnauthorized)
		case r.URL.Path == "/token":
			fmt.Fprint(w, `{"token": "granted", "expires_in": 300}`)
		default:
			http.Redirect(w, r, second.URL, http.StatusFound)
		}
	}))
	srv.Config.ErrorLog = log.New(io.Discard, "", 0)
	srv.StartTLS()
	for _, s := range []*httptest.Server{origin, second, srv} {
		t.Cleanup(s.Close)
	}
	var index v1.ImageIndex = empty.Index
	for _, processor := range []string{"arm64", "amd64"} {
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: must(random.Image(4096, 2)), Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: processor}},
		})
	}
	must(0, remote.WriteIndex(must(name.NewTag(strings.TrimPrefix(origin.URL, "http://")+"/calico/node:v1")), index))
	a := inventory.Access{User: "robot$k8s", Password: inventory.NewSecret(`pass "word\`), CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}))}
	co.origin, co.Fetcher = origin.URL, NewFetcher(&inventory.Cluster{
		TimeoutFactor: 1, Artifacts: inventory.Artifacts{Mirror: srv.URL, MirrorUser: a.User, MirrorPassword: a.Password, MirrorCA: a.CA},
		Registries: []inventory.Registry{{Name: "quay.io", Mirror: srv.URL + "/project/quay"}, {Name: strings.TrimPrefix(srv.URL, "https://"), Access: a}},
	}, "")
	digest := must(index.Digest()).String()
	co.lock = must(Lock{Files: map[string]string{kubelet.Path: host.Digest([]byte("a kubelet"))}, Images: map[string]string{nodeImage: digest}}.
		Copy(t.Context(), co.Fetcher, nodeImage, origin.URL, inventory.Access{}))
	if got := co.image(); got != nodeImage+"@"+digest {
		t.Fatalf("it was copied as %s", got)
	}
	return co
}

func (co *company) image() string { return co.lock.Image(co.Cluster, nodeImage) }

// testAnswers has ask try a release and an image, after each of the usual mistakes.
func testAnswers(t *testing.T, ask func(co *company, d Download) *Failure) {
	wrong := inventory.NewSecret("hunter2")
	for name, c := range map[string]struct {
		change         func(*company)
		release, image string
	}{
		"all is well": {func(*company) {}, "", ""},
		"a wrong password": {func(co *company) {
			co.Cluster.Registries[1].Password, co.Cluster.Artifacts.MirrorPassword = wrong, wrong
		},
			"401 Unauthorized for kubelet 1: *** is wrong\n  fix: correct the login in the artifacts block", "401 Unauthorized for " + nodeImage + ": *** is wrong\n  fix: correct the login in the block registry \"127."},
		"no CA":           {func(co *company) { co.Cluster.Registries[1].CA, co.Cluster.Artifacts.MirrorCA = "", "" }, "write its CA as mirror_ca", "write its CA as ca"},
		"another project": {func(co *company) { co.Cluster.Registries[0].Mirror += "2" }, "", "404 Not Found for " + nodeImage},
		"a rate limit":    {func(co *company) { co.status.Store(429) }, "", "429 Too Many Requests for " + nodeImage + ": Come back later\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			co := newCompany(t)
			image := co.image()
			c.change(co)
			co.gets.Store(0)
			for _, one := range []struct {
				d    Download
				want string
			}{{ReleaseDownload(co.Cluster, kubelet), c.release}, {ImageDownload(co.Cluster, image), c.image}} {
				if f := ask(co, one.d); (f == nil) != (one.want == "") || f != nil && (!strings.Contains(f.Error(), one.want) || !f.Answered()) {
					t.Errorf("%s: got %v, want %q", one.d.Name, f, one.want)
				}
			}
			if c.image == "" && co.gets.Load() > 0 {
				t.Error("it has asked by GET, which counts as a pull")
			}
		})
	}
}

func TestAnswersOfServers(t *testing.T) {
	testAnswers(t, func(co *company, d Download) *Failure { return co.Ask(t.Context(), d) })
}

func TestAnswersOnAHost(t *testing.T) {
	tiertest.Program(t, "curl")
	testAnswers(t, func(co *company, d Download) *Failure {
		co.Cluster.Containerd.Proxy = "http://proxy.invalid" // mirrors are asked without it
		works := ReleaseDownload(newCompany(t).Cluster, kubelet)
		return append(must(AskFrom(t.Context(), hosttest.Local{}, co.Cluster, []Download{works, d})), nil)[0]
	})
}

// A digest in the lock file does not hide that the registry refuses.
func TestARefusalIsNoSuccess(t *testing.T) {
	co := newCompany(t)
	for _, status := range []int64{401, 403} {
		co.status.Store(status)
		if _, err := co.lock.ExtendImages(t.Context(), co.Fetcher, []string{nodeImage}, false, func(string, string) {}); err == nil || !strings.Contains(err.Error(), fmt.Sprint(status)) {
			t.Errorf("%d: %v", status, err)
		}
	}
}

func TestLoginAlone(t *testing.T) {
	co := newCompany(t)
	r := co.Cluster.Registries[1]
	if f := co.Ask(t.Context(), LoginDownload(r)); f != nil {
		t.Error(f)
	}
	r.Password = inventory.NewSecret("hunter2")
	if f := co.Ask(t.Context(), LoginDownload(r)); f == nil || f.Status != http.StatusUnauthorized {
		t.Errorf("a wrong password: %v", f)
	}
}

// A page for signing on is not pinned as a release. A release that a server only calls a page is.
func TestAWebPageIsNoRelease(t *testing.T) {
	for body, want := range map[string]string{"<html><body>Please sign on": "a web page for kubelet 1: Please sign on", "\x7fELF": "<nil>"} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/html")
			fmt.Fprint(w, body)
		}))
		defer srv.Close()
		f := NewFetcher(&inventory.Cluster{TimeoutFactor: 1, Artifacts: inventory.Artifacts{Mirror: srv.URL}}, "")
		if lock, err := (Lock{}).Extend(t.Context(), f, []Release{kubelet}, false, func(Release, string, bool) {}); !strings.Contains(fmt.Sprint(err), want) ||
			err == nil && lock.Files[kubelet.Path] != host.Digest([]byte(body)) {
			t.Errorf("%q: %v, %v", body, lock, err)
		}
	}
}

// A site with a registry of its own takes a bundle that was written without it.
func TestPinsOfABundleNeedNoMirror(t *testing.T) {
	c, lock := &inventory.Cluster{Artifacts: inventory.Artifacts{Registry: "inside.example.net"}}, Lock{Images: map[string]string{nodeImage: "sha256:1"}}
	without := lock.Image(c, nodeImage)
	c.Artifacts.Bundle = "a.bundle"
	if with := lock.Image(c, nodeImage); without != nodeImage || with != nodeImage+"@sha256:1" {
		t.Errorf("%s without a bundle, %s with one", without, with)
	}
	if got := fmt.Sprint(Aliases(nodeImage+"@sha256:1"), Aliases("registry.k8s.io/pause:1")); got != "[quay.io/calico/node:v1 docker.io/calico/node:v1 docker.io/calico/node@sha256:1] []" {
		t.Error(got)
	}
}

// See findings/registry-store-by-address.sh.
func TestAStoreAtAPrivateAddress(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v2/" {
			http.Redirect(w, r, "http://10.0.0.9/layer", http.StatusTemporaryRedirect)
		}
	}))
	defer srv.Close()
	f := NewFetcher(&inventory.Cluster{TimeoutFactor: 1, Registries: []inventory.Registry{{Name: "quay.io", Mirror: srv.URL}}}, "")
	if err := f.registryBlobs(t.Context(), ImageDownload(f.Cluster, nodeImage))(host.Digest(nil), false, io.Discard); !strings.Contains(fmt.Sprint(err), "by DNS names") {
		t.Error(err)
	}
}

func TestBundle(t *testing.T) {
	co := newCompany(t)
	var whole bytes.Buffer
	must(0, co.WriteBundle(t.Context(), &whole, co.lock, []Release{kubelet}, []string{co.image()}, func(string, string) {}))
	path := filepath.Join(t.TempDir(), "a.bundle")
	co.Cluster.Artifacts.Bundle = path
	co.status.Store(500)
	read := func(content []byte, image string) (release string, names []string, err error) {
		must(0, os.WriteFile(path, content, 0o600))
		var archive bytes.Buffer
		text, err := co.Small(t.Context(), kubelet, co.lock)
		if err == nil {
			err = co.BundledImage(image, &archive)
		}
		for r := tar.NewReader(&archive); err == nil; {
			h, end := r.Next()
			if end != nil {
				break
			}
			if names = append(names, h.Name); h.Name == "index.json" && !bytes.Contains(must(io.ReadAll(r)), []byte(Pulled(image))) {
				t.Error("the kubelet would not find the image")
			}
		}
		return string(text), names, err
	}
	// Two files of the layout, the index, and one platform's manifest, configuration and two layers.
	if release, names, err := read(whole.Bytes(), co.image()); err != nil || release != "a kubelet" || len(names) != 7 || !IsBundle(path) {
		t.Fatalf("%q, %q, %v", release, names, err)
	}
	flipped := func(at int) []byte {
		content := slices.Clone(whole.Bytes())
		content[at] ^= 1
		return content
	}
	for want, c := range map[string]struct {
		content []byte
		image   string
	}{
		"is damaged at kubelet 1":    {flipped(bytes.Index(whole.Bytes(), []byte("a kubelet"))), co.image()},
		"is damaged at " + nodeImage: {flipped(whole.Len() / 2), co.image()},
		"cut short":                  {whole.Bytes()[:whole.Len()/2], co.image()},
		"lacks " + nodeImage:         {whole.Bytes(), nodeImage + "@" + host.Digest(nil)},
		"has no digest":              {whole.Bytes(), nodeImage},
	} {
		if _, _, err := read(c.content, c.image); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

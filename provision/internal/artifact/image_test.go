package artifact

import (
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// The digest is that of the image's index on the registry from which hosts pull. It stays while it
// is available, even if the tag moves.
func TestImagesAreLocked(t *testing.T) {
	asked := map[string]bool{}
	var mu sync.Mutex // images are asked for at the same time
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			mu.Lock()
			asked[r.URL.Query().Get("ns")] = true
			mu.Unlock()
		}
		images.ServeHTTP(w, r)
	}))
	defer srv.Close()
	at := strings.TrimPrefix(srv.URL, "http://")
	f := Fetcher{Client: srv.Client(), Cluster: &inventory.Cluster{Artifacts: inventory.Artifacts{Registry: at, RegistryHTTP: true}}}
	push := func() string {
		t.Helper()
		index, err := random.Index(64, 1, 2)
		if err != nil {
			t.Fatal(err)
		}
		tag, err := name.NewTag(at + "/calico/node:v1")
		if err != nil {
			t.Fatal(err)
		}
		if err := remote.WriteIndex(tag, index); err != nil {
			t.Fatal(err)
		}
		digest, err := index.Digest()
		if err != nil {
			t.Fatal(err)
		}
		return digest.String()
	}
	const node, lost = "docker.io/calico/node:v1", "docker.io/calico/lost:v1"
	var lock Lock
	extend := func(replace bool, images ...string) (string, error) {
		var reported strings.Builder
		var err error
		lock, err = lock.ExtendImages(t.Context(), f, images, replace, func(image, digest string) { fmt.Fprint(&reported, image, " ", digest, "; ") })
		return reported.String(), err
	}

	first := push()
	clear(asked)
	reported, err := extend(false, lost, node)
	if err == nil || !strings.Contains(err.Error(), lost) || strings.Contains(err.Error(), node) {
		t.Errorf("an image that is not there: %v", err)
	}
	if want := map[string]string{at + "/" + node: first}; !maps.Equal(lock.Images, want) || reported != node+" "+first+"; " {
		t.Errorf("%v, %q", lock.Images, reported)
	}
	if got := slices.Collect(maps.Keys(asked)); !slices.Equal(got, []string{"docker.io"}) {
		t.Errorf("the registry was asked as %q", got)
	}

	second := push()
	if _, err := extend(false, node); err != nil || lock.Images[at+"/"+node] != first {
		t.Errorf("the tag has moved: %v, %v", lock.Images, err)
	}
	if _, err := extend(true, node); err != nil || lock.Images[at+"/"+node] != second {
		t.Errorf("it is not replaced: %v, %v", lock.Images, err)
	}
	gone := "sha256:" + strings.Repeat("0", 64)
	lock.Images[at+"/"+node] = gone
	if _, err := extend(false, node); err == nil || !strings.Contains(err.Error(), "is no longer available on") || lock.Images[at+"/"+node] != gone {
		t.Errorf("it is not served any more: %v, %v", lock.Images, err)
	}

	srv.Close()
	var unreachable *host.UnreachableError
	if _, err := extend(false, node, lost); !errors.As(err, &unreachable) || strings.Contains(err.Error(), node) || lock.Images[at+"/"+node] != gone {
		t.Errorf("without an answer: %v, %v", lock.Images, err)
	}
}

// drover does not query a registry without TLS if hosts would not, because an attacker could then
// choose the images.
func TestImagesAreNotAskedForInPlainText(t *testing.T) {
	srv := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer srv.Close()
	f := Fetcher{Client: srv.Client(), Cluster: &inventory.Cluster{Artifacts: inventory.Artifacts{Registry: strings.TrimPrefix(srv.URL, "http://")}}}
	if _, err := f.image(t.Context(), "quay.io/calico/node:v1", ""); err == nil || !strings.Contains(err.Error(), "registry_http") {
		t.Errorf("%v", err)
	}
}

func TestImageNames(t *testing.T) {
	digest := "sha256:" + strings.Repeat("1", 64)
	l := Lock{Images: map[string]string{"r:5000/a/b:v1": digest, "r:5000/a": digest}}
	for image, want := range map[string][2]string{
		"r:5000/a/b:v1": {"r:5000/a/b:v1@" + digest, "r:5000/a/b@" + digest},
		"r:5000/a":      {"r:5000/a@" + digest, "r:5000/a@" + digest},
		"r:5000/a/b:v2": {"r:5000/a/b:v2", "r:5000/a/b:v2"},
	} {
		if got := l.Image(&inventory.Cluster{}, image); got != want[0] || Pulled(got) != want[1] {
			t.Errorf("%s: %s, pulled as %s", image, got, Pulled(got))
		}
	}
}

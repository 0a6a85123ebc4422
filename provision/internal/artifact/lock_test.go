package artifact

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// A lock only grows. Digests are only replaced on request, those of other versions stay, and a file
// that differs from the published digest is always refused.
func TestExtend(t *testing.T) {
	served := map[string]string{}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, ok := served[r.URL.Path]; ok {
			fmt.Fprint(w, text)
			return
		}
		http.NotFound(w, r)
	}))
	defer srv.Close()
	f := Fetcher{Client: srv.Client(), Cluster: &inventory.Cluster{Artifacts: inventory.Artifacts{Mirror: srv.URL}}}
	etcd := Release{Component: "etcd", Version: "2", Path: "e/v2/etcd.tar.gz"}
	kubelet := Release{Component: "kubelet", Version: "2", Path: "k/v2/kubelet"}
	have := Lock{Files: map[string]string{"e/v1/etcd.tar.gz": digestOf("old")}}
	extend := func(replace bool) (Lock, string, error) {
		var reported strings.Builder
		l, err := have.Extend(t.Context(), f, []Release{etcd, kubelet}, replace, func(r Release, _ string, published bool) { fmt.Fprint(&reported, r.Component, " ", published, "; ") })
		return l, reported.String(), err
	}

	served["/e/v2/etcd.tar.gz"], served["/k/v2/kubelet"] = "etcd 2", "kubelet 2"
	sum := strings.TrimPrefix(digestOf("etcd 2"), "sha256:")
	served["/e/v2/SHA256SUMS"] = strings.Repeat("0", 64) + "  other.tar.gz\n" + sum + " *./etcd.tar.gz\n"
	l, reported, err := extend(false)
	if err != nil || len(l.Files) != 3 || reported != "etcd false; kubelet false; " {
		t.Fatalf("%v, %q, %v", l.Files, reported, err)
	}

	have = Lock{}
	if l, _, err := extend(false); err != nil || len(l.Files) != 2 {
		t.Errorf("a lock without files: %v, %v", l.Files, err)
	}

	have, served["/k/v2/kubelet"] = l, "another kubelet"
	var other *DigestError
	if l, _, err := extend(false); !errors.As(err, &other) || l.Files[kubelet.Path] != digestOf("kubelet 2") {
		t.Errorf("a digest was replaced unasked: %v, %v", l.Files, err)
	}
	if l, _, err := extend(true); err != nil || l.Files[kubelet.Path] != digestOf("another kubelet") {
		t.Errorf("it is not replaced: %v, %v", l.Files, err)
	}
	served["/k/v2/kubelet.sha256"] = strings.Repeat("0", 64)
	if _, _, err := extend(true); err == nil || !strings.Contains(err.Error(), "it is not the published file") {
		t.Errorf("it is not what its maker publishes: %v", err)
	}
}

// sites answers the requests to all hosts.
type sites http.HandlerFunc

func (s sites) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s(w, r)
	return w.Result(), nil
}

func TestOnlyTheMakersSumCountsAsPublished(t *testing.T) {
	for _, test := range []struct {
		mirror, redirect string
		want             bool
	}{{"", "", true}, {"", "https://cdn.example/sums", true}, {"", "http://cdn.example/sums", false}, {"https://mirror.example", "", false}} {
		client := &http.Client{Transport: sites(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case strings.HasSuffix(r.URL.Path, ".tar.gz"):
				fmt.Fprint(w, "etcd")
			case test.redirect != "" && r.URL.Host != "cdn.example":
				http.Redirect(w, r, test.redirect, http.StatusFound)
			default:
				fmt.Fprintf(w, "%064d  other.tar.gz\n%s *./etcd.tar.gz\n", 0, strings.TrimPrefix(digestOf("etcd"), "sha256:"))
			}
		})}
		f := Fetcher{Client: client, Cluster: &inventory.Cluster{Artifacts: inventory.Artifacts{Mirror: test.mirror}}}
		var got bool
		_, err := Lock{}.Extend(t.Context(), f, []Release{{Component: "etcd", Path: "maker.example/etcd.tar.gz"}}, false,
			func(_ Release, _ string, published bool) { got = published })
		if err != nil || got != test.want {
			t.Errorf("%+v: %v, %v", test, got, err)
		}
	}
}

// A cached file is available without the mirror, but only with the locked digest.
func TestSmallIsKept(t *testing.T) {
	served := "manifest 1"
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, served) }))
	f := Fetcher{Client: srv.Client(), Cluster: &inventory.Cluster{Artifacts: inventory.Artifacts{Mirror: srv.URL}}, Cache: filepath.Join(t.TempDir(), "made")}
	r := Release{Component: "calico", Version: "1", Path: "c/v1/calico.yaml"}
	lock := Lock{Files: map[string]string{r.Path: digestOf(served)}}
	small := func() (string, error) {
		content, err := f.Small(t.Context(), r, lock)
		return string(content), err
	}
	if got, err := small(); got != served || err != nil {
		t.Fatalf("%q, %v", got, err)
	}
	srv.Close()
	if got, err := small(); got != served || err != nil {
		t.Errorf("without the mirror: %q, %v", got, err)
	}
	kept, err := filepath.Glob(filepath.Join(f.Cache, "*"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept are %q, %v", kept, err)
	}
	if err := os.WriteFile(kept[0], []byte("changed"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := small(); err == nil {
		t.Errorf("what was changed in the cache is taken: %q", got)
	}
}

func digestOf(content string) string { return host.Digest([]byte(content)) }

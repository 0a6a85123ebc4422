package components_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components"
)

// A mirror is reachable when it has both files and images; an error names what it lacks.
func TestReachable(t *testing.T) {
	built, releases, images, err := components.BuildToy(t.Context(), components.Cache{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	registry, err := mirror.Registry(built)
	if err != nil {
		t.Fatal(err)
	}
	files := httptest.NewServer(mirror.Files(built, ""))
	defer files.Close()
	empty := httptest.NewServer(http.NotFoundHandler())
	defer empty.Close()
	both := httptest.NewServer(registry)
	defer both.Close()
	host := func(s *httptest.Server) string { return strings.TrimPrefix(s.URL, "http://") }
	for _, tc := range []struct {
		name string
		from components.Download
		says string
	}{
		{"both", components.Download{Mirror: files.URL, Registry: host(both)}, ""},
		{"no files", components.Download{Mirror: empty.URL, Registry: host(both)}, releases[0].Sums + ": the server answers 404"},
		{"no images", components.Download{Mirror: files.URL, Registry: host(empty)}, "image " + images[0] + " from " + host(empty)},
	} {
		err := components.ReachableToy(t.Context(), tc.from, releases, images)
		if tc.says == "" && err != nil || tc.says != "" && (err == nil || !strings.Contains(err.Error(), tc.says)) {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.says)
		}
	}
}

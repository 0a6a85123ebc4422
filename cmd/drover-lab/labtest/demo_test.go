package labtest

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// The demo on a machine without caches, beside a mirror of upstream's releases: it ends with
// the answer of a web server in the cluster, asked through a BIG-IP.
func TestDemo(t *testing.T) {
	suite.Need(t)
	const name = "lab" // the demo's
	if _, err := os.Stat(string(state.Root(state.DefaultRoot).Lab(name).Path())); err == nil {
		t.Fatal("a demo is up: `make demo-down` removes it")
	}
	cache, err := components.DefaultCache()
	if err != nil {
		t.Fatal(err)
	}
	set, err := components.Build(t.Context(), cache, components.Options{})
	if err != nil {
		t.Fatal(err)
	}
	files := httptest.NewServer(mirror.Files(set, ""))
	defer files.Close()
	images, err := mirror.Registry(set)
	if err != nil {
		t.Fatal(err)
	}
	registry := httptest.NewServer(images)
	defer registry.Close()

	script, err := filepath.Abs("../../../examples/lab/demo.sh")
	if err != nil {
		t.Fatal(err)
	}
	demo := labkit.Command(t.Context(), script)
	demo.Env = append(os.Environ(), "MIRROR="+files.URL, "REGISTRY="+strings.TrimPrefix(registry.URL, "http://"),
		"XDG_CACHE_HOME="+filepath.Join(labkit.WorkDir(), "no-caches"))
	defer func() {
		if r := labkit.Run(t, "", os.Getenv("DROVER_LAB"), "--lab", name, "down"); r.Code != 0 {
			t.Error(r)
		}
	}()
	r, err := labkit.Execute(demo)
	if err != nil || r.Code != 0 {
		t.Fatalf("%v: %s", err, r)
	}
	t.Logf("the demo took %s:\n%s", r.Took.Round(time.Second), r.Stdout)
	if answer := regexp.MustCompile(`(?m)^hello-\S+$`); !answer.MatchString(r.Stdout) {
		t.Error("no answer through the BIG-IP")
	}
}

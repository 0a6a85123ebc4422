package artifacts

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
)

// A registry that cannot be asked keeps nobody from locking releases, and is told of.
func TestReleasesAreLockedWithoutARegistry(t *testing.T) {
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/calico.yaml") {
			fmt.Fprint(w, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n")
		}
	}))
	defer mirror.Close()
	dead := httptest.NewServer(nil)
	dead.Close()
	c, problems := inventory.Load("../../../examples/lab")
	if c == nil {
		t.Fatal(problems)
	}
	c.Artifacts = inventory.Artifacts{
		Mirror: mirror.URL, Registry: strings.TrimPrefix(dead.URL, "http://"), RegistryHTTP: true,
		Lock: filepath.Join(t.TempDir(), "lock.json"),
	}
	err := Lock(t.Context(), c, Options{}, func(string, string, string, bool) {})
	var unreachable *host.UnreachableError
	if !errors.As(err, &unreachable) || !strings.Contains(err.Error(), artifact.PauseImage(c)) || !strings.Contains(err.Error(), artifact.CoreDNSImage(c)) {
		t.Errorf("%v", err)
	}
	lock, err := artifact.ReadLock(c.Artifacts.Lock)
	if err == nil {
		err = lock.Check(artifact.All(c))
	}
	if err != nil || len(lock.Images) > 0 {
		t.Errorf("%v, %v", lock.Images, err)
	}
}

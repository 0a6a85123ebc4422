package tiertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Component is like Real, and returns the path of a program or release archive that the lab has built.
// It fails the test if there is none. name may be a pattern.
//
// Only the given set counts: "etcd" never finds "next-etcd" or "minor-etcd". Of several builds, it takes the newest.
func Component(t testing.TB, set, name string) string {
	t.Helper()
	Real(t)
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	var newest string
	var built time.Time
	for _, place := range []string{"bin", "files/dl.k8s.io/release/v*/bin/linux/*", "files/github.com/*/*/releases/download/*"} {
		found, err := filepath.Glob(filepath.Join(cache, "drover-lab/components", set+"-*", place, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range found {
			if info, err := os.Stat(path); err == nil && info.ModTime().After(built) {
				newest, built = path, info.ModTime()
			}
		}
	}
	if newest == "" {
		command := "make components"
		if strings.HasPrefix(set, "next-") || strings.HasPrefix(set, "minor-") || set == "conformance" {
			command = "drover-lab components build " + set
		}
		t.Fatalf("the lab's set %s has no %s: `%s` builds it", set, name, command)
	}
	return newest
}

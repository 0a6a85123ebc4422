package goldentest

import (
	"path/filepath"
	"testing"
)

type recorder struct {
	testing.TB
	failures int
}

func (r *recorder) Errorf(string, ...any) { r.failures++ }

func TestCheck(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "x.golden")
	Check(t, true, file, "a")
	r := &recorder{TB: t}
	if Check(r, false, file, "b"); r.failures != 1 {
		t.Error("a difference was not reported")
	}
	Check(t, false, file, []byte("a"))
}

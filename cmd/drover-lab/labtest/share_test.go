package labtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The labs, and the tests that drive them, each weigh as much as ten processes.
func TestLabsGetTheirShareOfProcessors(t *testing.T) {
	shared(t)
	for _, group := range []string{"drover-lab", "suite-" + suite.Name} {
		want := "1000"
		got, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", group, "cpu.weight"))
		if err != nil { // cgroup v1
			want = "10240"
			got, err = os.ReadFile(filepath.Join("/sys/fs/cgroup/cpu", group, "cpu.shares"))
		}
		if strings.TrimSpace(string(got)) != want {
			t.Errorf("%s weighs %q, %v; want %s", group, got, err, want)
		}
	}
}

package citest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
)

const root = "../../.."

func read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// repo is a Git repository with the real scripts of .ci, and small stand-ins for all else.
type repo struct {
	t   *testing.T
	dir string
}

func newRepo(t *testing.T, files map[string]string) repo {
	t.Helper()
	tiertest.Program(t, "git")
	r := repo{t, t.TempDir()}
	for _, script := range []string{".ci/bench", ".ci/soak", ".ci/tiers"} {
		files[script] = read(t, script)
	}
	for name, content := range files {
		path := filepath.Join(r.dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	r.must("git init -q && git config user.name a && git config user.email a@example.com && git add . && git commit -qm first")
	return r
}

// run runs a shell script in the repository, without the variables of the make that runs this test.
func (r repo) run(script string) (output string, code int) {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Env = r.dir, []string{"PATH=" + os.Getenv("PATH"), "REPO=" + r.dir}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		r.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func (r repo) must(script string) string {
	r.t.Helper()
	out, code := r.run(script)
	if code != 0 {
		r.t.Fatalf("%s: exit %d\n%s", script, code, out)
	}
	return out
}

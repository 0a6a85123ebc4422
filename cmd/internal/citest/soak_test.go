package citest

import (
	"regexp"
	"strings"
	"testing"
)

// soakRepo has the parts long, a and b. Its `go` prints its arguments, and then runs $DURING.
func soakRepo(t *testing.T) repo {
	return newRepo(t, map[string]string{
		".ci/parts": "tier ci\n tests lab TestCI\n" +
			"part long\n minutes 40\n tests lab TestLong\n guards core/*.go\n" +
			"part a\n minutes 5\n tests lab TestA\n tests lab TestA2\n guards core/a both\n" +
			"part b\n minutes 5\n tests lab TestB\n guards core/b x/labtest/step_test.go\n guards both\n",
		".ci/soaked": "# a comment\n", ".gitignore": "bin\n",
		"Makefile":               "test-part:\n\t@GO=./go .ci/soak test $(PART)\none two:\n\t@./go $@\n",
		"go":                     "#!/bin/sh\necho \"go $* soak=$DROVER_SOAK\"; eval \"$DURING\"\n",
		"x/labtest/step_test.go": "", "lab/a_test.go": "func TestA(\n", "lab/b_test.go": "func TestB(\n",
		"core/core.go": "core", "core/a/a.go": "a", "core/a/page.md": "", "core/ab/ab.go": "", "core/b/sub/b.sh": "b", "both/both.go": "",
	})
}

func (r repo) expectDue(want string) {
	r.t.Helper()
	out := r.must(".ci/soak due 2>/dev/null")
	if got := strings.Join(regexp.MustCompile(`(?m)^\S+`).FindAllString(out, -1), " "); got != want {
		r.t.Errorf("want %q to be due:\n%s", want, out)
	}
}

func TestDue(t *testing.T) {
	for change, want := range map[string]string{
		"true":                     "",
		"echo x >>core/a/a.go":     "a",
		"echo x >>core/b/sub/b.sh": "b",
		"echo x >>both/both.go":    "a b",
		"echo x >>core/core.go":    "long",
		"echo x >>core/ab/ab.go":   "",
		"echo x >>core/a/page.md":  "",
		"touch core/a/a_test.go":   "",
		"echo x >>lab/b_test.go":   "b",
		"touch core/a/new.go":      "a",
		"rm -r core/b":             "b",
		"mv core/a/a.go core/b":    "a b",

		"echo x >>x/labtest/step_test.go":                                  "b",
		"sed -i 's/TestB/TestB TestC/' .ci/parts":                          "b",
		"sed -i 's/^a ......../a 00000000/' .ci/soaked":                    "a",
		"echo x >>both/both.go; sed -i '/^b /s/ 2...-/ 1999-/' .ci/soaked": "b a",
		"echo x >>both/both.go; sed -i '/^b /d' .ci/soaked":                "b a",
	} {
		t.Run(change, func(t *testing.T) {
			r := soakRepo(t)
			r.must(".ci/soak run && " + change)
			r.expectDue(want)
			r.must("git add -A && git commit -qm second")
			r.expectDue(want)
		})
	}
}

func TestSoak(t *testing.T) {
	for name, c := range map[string]struct {
		script    string
		code      int
		says, due string
	}{
		"what fits":           {"MINUTES=10 .ci/soak run", 0, "within 10 minutes for: long\n", "long"},
		"by name":             {".ci/soak run a", 0, "-run ^(TestA|TestA2)$ ./lab soak=1", "long b"},
		"nothing is due":      {".ci/soak run && .ci/soak run", 0, "no part is due", ""},
		"new seeds":           {".ci/soak run | grep -o 'SEED=.*' | sort -u | wc -l", 0, "3\n", ""},
		"a failure":           {`SEED=7 DURING='[ $PART != a ]' .ci/soak run`, 1, "make test-part PART=a SEED=7", "a"},
		"red goes last":       {"DURING=false .ci/soak run long", 1, "FAILED: long", "a b long"},
		"make -i":             {"MAKEFLAGS=i DURING=false .ci/soak run b", 1, "FAILED: b", "long a b"},
		"green, then red":     {".ci/soak run && DURING=false .ci/soak run b", 1, "FAILED: b", "b"},
		"red, then green":     {"DURING=false .ci/soak run; .ci/soak run", 0, "passed: b", ""},
		"not committed":       {"echo x >core/a/a.go; DURING='grep a core/a/a.go' .ci/soak run", 0, "without what is not committed", "a"},
		"committed meanwhile": {`DURING='cd $REPO; echo x >>core/a/a.go; git commit -qam more' .ci/soak run`, 0, "passed: a", "a"},
		"an unknown part":     {".ci/soak run a ci", 64, "no part 'ci'. The parts: long a b", "long a b"},
		"wrong minutes":       {"MINUTES=1h .ci/soak run", 64, "a whole number", "long a b"},
	} {
		t.Run(name, func(t *testing.T) {
			r := soakRepo(t)
			if out, code := r.run(c.script); code != c.code || !strings.Contains(out, c.says) {
				t.Errorf("exit %d; want %d and %q:\n%s", code, c.code, c.says, out)
			}
			r.expectDue(c.due)
		})
	}
}

func TestOnlyACommitThatPassedIsNoted(t *testing.T) {
	for during, want := range map[string]struct{ passes, noted bool }{
		"true": {true, true}, "[ $1 != one ]": {false, false}, "touch new.go": {true, false},
	} {
		r := soakRepo(t)
		out, code := r.run("GO=true DURING='" + during + "' .ci/tiers one two")
		_, differs := r.run("git rev-parse HEAD | cmp - bin/tested")
		if (code == 0) != want.passes || strings.Contains(out, "go two") != want.passes || (differs == 0) != want.noted {
			t.Errorf("%s: exit %d, noted %v; want %+v\n%s", during, code, differs == 0, want, out)
		}
	}
}

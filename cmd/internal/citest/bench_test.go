package citest

import (
	"regexp"
	"testing"
)

// benchGo stands in for go test: it prints the file "output" of the package, and fails if that says so.
const benchGo = `#!/bin/sh
for package; do :; done
echo "compiled $package"
cat "$package/output"
! grep -q FAIL "$package/output"
`

// benchRepo has two packages with a benchmark of the same name. In b, one more needs a program and prints.
func benchRepo(t *testing.T) repo {
	t.Helper()
	return newRepo(t, map[string]string{
		"fake-go":        benchGo,
		".ci/tools":      "#!/bin/sh\necho \"tools $*\"\n",
		".ci/figures":    "# figures\na:Same s 9 aaaaaaaa 2020-01-01\nb:Same s 8 bbbbbbbb 2020-02-02\n",
		"a/same_test.go": "func BenchmarkSame(b *testing.B) {}\nfunc BenchmarkOnlyA(b *testing.B) {}\n",
		"a/output":       "BenchmarkSame-16   \t       3\t   1.5 s\t  20 %-of-a-core\nPASS\n",
		"b/same_test.go": "func BenchmarkSame(b *testing.B) {}\n",
		"b/loud_test.go": "func BenchmarkLoud(b *testing.B) { tiertest.Program(b, name) }\n",
		"b/output":       "BenchmarkSame \t 1\t 2.5 s\nBenchmarkLoud/1+1-2 \t300 MB sent\n1 2 hosts\n       1\t 7 MB\nPASS\n",
	})
}

func TestBench(t *testing.T) {
	for _, c := range []struct {
		name, script string
		code         int
		want, not    []string // regular expressions; runs of spaces in the output count as one
	}{
		{
			name: "figures stand beside the recorded ones", script: ".ci/bench && git diff --exit-code",
			want: []string{
				"a:Same s 1.5 9 aaaaaaaa 2020-01-01", "a:Same %-of-a-core 20 - - -",
				"b:Same s 2.5 8 bbbbbbbb 2020-02-02", `b:Loud/1\+1 MB 7 - - -`, "tools soak",
			},
		},
		{name: "only what is picked is compiled", script: "RUN=OnlyA .ci/bench", want: []string{"compiled ./a"}, not: []string{"compiled ./b"}},
		{name: "no program is installed without need", script: "RUN=Same .ci/bench", not: []string{"tools"}},
		{name: "a sub-benchmark is picked", script: "RUN=Loud/1 .ci/bench", want: []string{"b:Loud"}, not: []string{"compiled ./a"}},
		{name: "nothing matches", script: "RUN=None .ci/bench", code: 64, want: []string{"no benchmark matches"}},
		{name: "nothing is measured", script: "echo PASS >a/output; .ci/bench", code: 1, want: []string{"a gave no figure"}},
		{
			name: "a failure hides no figure", script: "echo FAIL >>a/output; .ci/bench", code: 1,
			want: []string{"a failed", "a:Same s 1.5", "b:Same s 2.5"},
		},
		{
			name:   "a record replaces only what was measured",
			script: `touch a/x.md; echo >>.ci/soaked; echo >>.ci/figures; RUN=OnlyA RECORD=1 .ci/bench >/dev/null && sed "s/$(git rev-parse --short=8 HEAD)/HEAD/" .ci/figures`,
			want:   []string{`^# figures\na:Same %-of-a-core 20 HEAD \S+\na:Same s 1.5 HEAD \d{4}-\d\d-\d\d\nb:Same s 8 bbbbbbbb 2020-02-02\s*$`},
			not:    []string{"2020-01-01"},
		},
		{
			name: "uncommitted code is not recorded", script: "touch a/new.go; RECORD=1 .ci/bench", code: 1,
			want: []string{"a/new.go"}, not: []string{"compiled", "tools"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, code := benchRepo(t).run("export GO=./fake-go RUN= RECORD=; " + c.script)
			if code != c.code {
				t.Errorf("exit code %d, want %d:\n%s", code, c.code, out)
			}
			out = regexp.MustCompile(" +").ReplaceAllString(out, " ")
			for _, want := range c.want {
				if !regexp.MustCompile(want).MatchString(out) {
					t.Errorf("no %q in:\n%s", want, out)
				}
			}
			for _, not := range c.not {
				if regexp.MustCompile(not).MatchString(out) {
					t.Errorf("%q in:\n%s", not, out)
				}
			}
		})
	}
}

package citest

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// test is a test function in the package of a directory.
type test struct{ dir, name string }

// readParts returns, from .ci/parts, the parts that name each test, and all guards.
func readParts(t *testing.T) (homes map[test][]string, guards []string) {
	homes = map[test][]string{}
	var part string
	lacks := map[string]bool{}
	for line := range strings.Lines(read(t, ".ci/parts")) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		delete(lacks, part+": no "+words[0])
		switch words[0] {
		case "tier":
			part = words[1]
		case "part":
			part = words[1]
			lacks[part+": no minutes"], lacks[part+": no guards"] = true, true
		case "minutes":
			if n, err := strconv.Atoi(words[1]); err != nil || n < 1 || n > 45 {
				t.Errorf("%s: want 1 to 45 minutes, so that `make soak MINUTES=45` can run it", part)
			}
		case "tests":
			for _, name := range words[2:] {
				homes[test{words[1], name}] = append(homes[test{words[1], name}], part)
			}
		case "guards":
			if part != "race" { // it guards everything, but only against races
				guards = append(guards, words[1:]...)
			}
		case "make", "components":
		default:
			t.Errorf("%s: unknown line: %s", part, line)
		}
	}
	for problem := range lacks {
		t.Error(problem)
	}
	return homes, guards
}

// sources returns the text of the module's Go files by their paths, but for the two packages about tiers.
func sources(t *testing.T) map[string]string {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		switch {
		case slices.Contains([]string{"bin", "inventory/tiertest", "cmd/internal/citest"}, name):
			return fs.SkipDir
		case strings.HasSuffix(name, ".go") && !strings.HasPrefix(name, "."):
			files[name] = read(t, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestEachLongTestHasOneHome(t *testing.T) {
	homes, _ := readParts(t)
	soaked := map[string]bool{}
	for test := range homes {
		soaked[test.dir] = true
	}
	function, long := regexp.MustCompile(`^(Test\w*)\(\w+ \*testing\.T\)`), regexp.MustCompile(`tiertest\.(Is)?Soak\(`)
	for file, text := range sources(t) {
		dir := path.Dir(file)
		lab := path.Base(dir) == "labtest"
		if long.MatchString(text) && (lab || !soaked[dir]) {
			t.Errorf("%s asks for the soak: a part has to name its tests, and a lab test does the same in every tier", file)
		}
		for source := range strings.SplitSeq(text, "\nfunc ") {
			m := function.FindStringSubmatch(source)
			if m == nil {
				continue
			}
			if in := homes[test{dir, m[1]}]; len(in) != 1 && (lab || long.MatchString(source)) {
				t.Errorf("%s: %s is in %q: name it once in .ci/parts", file, m[1], in)
			}
			delete(homes, test{dir, m[1]})
		}
	}
	for test, in := range homes {
		t.Errorf(".ci/parts names %s in %q, and %s has no such test", test.name, in, test.dir)
	}
}

func TestEachPackageIsGuarded(t *testing.T) {
	_, guards := readParts(t)
	for _, guard := range guards {
		if found, err := fs.Glob(os.DirFS(root), guard); err != nil || len(found) == 0 {
			t.Errorf(".ci/parts guards %s, which does not exist", guard)
		}
	}
	const module = "github.com/droverctl/drover/"
	out, err := exec.Command("go", "list", "-deps", module+"cmd/drover", module+"cmd/drover-lab").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(out)) {
		dir, ours := strings.CutPrefix(name, module)
		if ours && !slices.ContainsFunc(guards, func(g string) bool { return g == dir+"/*.go" || strings.HasPrefix(dir+"/", g+"/") }) {
			t.Errorf("no part guards %s: add it in .ci/parts to the part that would notice its faults", dir)
		}
	}
}

// What a test does depends on its tier and the seed, not on the machine or the date.
func TestOnlyTheTierSelectsWork(t *testing.T) {
	selects := regexp.MustCompile(`\b(t|b|tb)\.Skip(f|Now)?\(|testing\.Short\(|Getenv\("(DROVER_)?(SEED|SOAK|REAL)"|` +
		`Now\(\)\.(Unix\(\) ?[/%]|(Year)?Day\(|Weekday\()|rand\.New.*time\.Now`)
	for file, text := range sources(t) {
		if found := selects.FindString(text); found != "" && strings.Contains(text, `"testing"`) {
			t.Errorf("%s has %s: use package tiertest", file, found)
		}
	}
}

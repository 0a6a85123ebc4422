package architecture

import (
	"fmt"
	"go/token"
	"slices"
	"strings"
	"testing"
)

var rules = map[string]func(pkg, reporter){
	"imports":     checkImports,
	"doc":         checkDoc,
	"output":      checkOutput,
	"observation": checkObservation,
	"size":        checkSize,
	"words":       checkWords,
	"fix":         checkFix,
}

// exception exempts one subject from one rule.
type exception struct{ rule, subject, reason string }

const maxExceptions = 5

var exceptions = []exception{
	{"size", "inventory.Cluster", "it mirrors the inventory language: one field for each top-level block and cluster attribute"},
	{"size", "provision/internal/kube.Client", "an API client: one method for each request, and they share only connections and caches"},
	{"size", "provision/internal/desired.builder", "one method for each resource of a cluster; they share only the inputs and the list being built"},
	{"size", "cmd/internal/view.View", "one method for each kind of output; it holds only the streams and their settings"},
}

// problems returns the violations that no exception covers, and the faults of the exceptions.
func (tr *tree) problems(exceptions []exception, packages ...pkg) []string {
	var found []string
	used := make([]bool, len(exceptions))
	for rule, check := range rules {
		for _, p := range packages {
			check(p, func(subject string, at token.Pos, message string) {
				if i := slices.IndexFunc(exceptions, func(e exception) bool { return e.rule == rule && e.subject == subject }); i >= 0 {
					used[i] = true
					return
				}
				if at.IsValid() {
					message = tr.positions.Position(at).String() + ": " + message
				}
				found = append(found, rule+": "+subject+": "+message)
			})
		}
	}
	for i, e := range exceptions {
		if !used[i] {
			found = append(found, fmt.Sprintf("stale exception: %s does not break the rule %q: remove it", e.subject, e.rule))
		}
		if e.reason == "" {
			found = append(found, "exception without a reason: "+e.subject)
		}
	}
	if len(exceptions) > maxExceptions {
		found = append(found, fmt.Sprintf("too many exceptions: %d; the limit is %d", len(exceptions), maxExceptions))
	}
	slices.Sort(found)
	return found
}

func TestArchitecture(t *testing.T) {
	tr := load(t)
	t.Run("the module follows the rules", func(t *testing.T) {
		for _, problem := range tr.problems(exceptions, tr.packages...) {
			t.Error(problem)
		}
	})
	t.Run("each rule can fail", tr.testRules)
	t.Run("exceptions are checked", tr.testExceptions)
}

const header = "// Package x is an example.\npackage x\n"

// sized returns the source of a type.
func sized(name string, fields, methods int) string {
	source := "type " + name + " struct{" + strings.Repeat("_ int;", fields) + "}\n"
	for i := range methods {
		source += fmt.Sprintf("func (*%s) m%d() {}\n", name, i)
	}
	return source
}

func (tr *tree) testRules(t *testing.T) {
	importing := func(path string) string { return header + fmt.Sprintf("import _ %q", path) }
	writing := func(statement string) string {
		return header + `import o "` + observed + `"
			func f(s *o.State, m o.Lookup, in struct{ *o.State; own int }) {` + statement + "}"
	}
	examples := map[string][]string{ // by the rule that they break
		"": {
			importing(module + "provision/operation"),
			writing("in.State, in.own = s, len(s.UID); m = s.Machines[m.Name]"),
			header + sized("T", maxFields, maxMethods),
			header + "// They call the same function.",
			header + `const c = "a prefix: to fix" // fix: in a comment`,
			header + `import "` + module + `inventory/diag"; const c = "  " + diag.FixLabel + "b"`,
		},
		"imports": {importing(module + "provision/operation/apply"), importing(module + "provision/internal/ssh")},
		"doc":     {"package x"},
		"output":  {importing("log"), header + `import "fmt"; func f() { fmt.Println() }`},
		"observation": {
			writing(`s.UID = ""`), writing(`in.UID += "x"`), writing("in.State.API.Err = nil"), writing("*s = o.State{}"),
			writing(`s.Machines[""] = m`), writing(`delete(s.Machines, "")`), writing(`m.Name = ""`),
		},
		"size": {header + sized("T", maxFields+1, 0), header + sized("T", 0, maxMethods+1)},
		"words": {
			header + "// Nobody reads it.", header + "/* somebody's */", header + "// It is\n// told.",
			header + `const c = "a\nwhoever"`, header + "const c = `has the say`", header + `var v = "all the " + "same"`,
		},
		"fix": {
			header + `const c = "a\n  fix: b"`, header + `const c = "%s; fix: %s"`, header + `const c = "a\nfix:"`,
			header + `var v = "a; " + "fix: b"`, header + "const c = `echo '  fix: b'`",
		},
	}
	for rule := range rules {
		if len(examples[rule]) == 0 {
			t.Errorf("no example breaks the rule %q", rule)
		}
	}
	for rule, sources := range examples {
		for _, source := range sources {
			if got := tr.problems(nil, tr.example(t, "provision/operation/x", source)); kinds(got) != rule {
				t.Errorf("%s\ngot %q, want %q", source, got, rule)
			}
		}
	}
}

func (tr *tree) testExceptions(t *testing.T) {
	var source []string
	var all []exception
	for i := range maxExceptions + 1 {
		name := fmt.Sprint("T", i)
		source, all = append(source, sized(name, maxFields+1, 0)), append(all, exception{"size", "provision/x." + name, "a reason"})
	}
	for want, c := range map[string]struct {
		oversized  int
		exceptions []exception
	}{
		"":                           {maxExceptions, all[:maxExceptions]},
		"size":                       {2, all[:1]},
		"stale exception":            {1, all[:2]},
		"size, stale exception":      {1, []exception{{"words", "provision/x.T0", "another rule"}}},
		"exception without a reason": {1, []exception{{"size", "provision/x.T0", ""}}},
		"too many exceptions":        {len(all), all},
	} {
		p := tr.example(t, "provision/x", header+strings.Join(source[:c.oversized], ""))
		if got := tr.problems(c.exceptions, p); kinds(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// kinds joins the prefixes of problems.
func kinds(problems []string) string {
	var all []string
	for _, problem := range problems {
		kind, _, _ := strings.Cut(problem, ":")
		all = append(all, kind)
	}
	return strings.Join(all, ", ")
}

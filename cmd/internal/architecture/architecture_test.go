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
	"words":       checkWords,
	"fix":         checkFix,
	"scripts":     checkScripts,
	"limits":      checkLimits,
}

// problems returns the violations of all rules.
func (tr *tree) problems(packages ...pkg) []string {
	var found []string
	for rule, check := range rules {
		for _, p := range packages {
			check(p, func(subject string, at token.Pos, message string) {
				if at.IsValid() {
					message = tr.positions.Position(at).String() + ": " + message
				}
				found = append(found, rule+": "+subject+": "+message)
			})
		}
	}
	slices.Sort(found)
	return found
}

func TestArchitecture(t *testing.T) {
	tr := load(t)
	t.Run("the module follows the rules", func(t *testing.T) {
		for _, problem := range tr.problems(tr.packages...) {
			t.Error(problem)
		}
	})
	t.Run("each rule can fail", tr.testRules)
	t.Run("hosts are asked for each program that is called", tr.testPrograms)
}

const header = "// Package x is an example.\npackage x\n"

func (tr *tree) testRules(t *testing.T) {
	importing := func(path string) string { return header + fmt.Sprintf("import _ %q", path) }
	writing := func(statement string) string {
		return header + `import o "` + observed + `"
			func f(s *o.State, m o.Lookup, in struct{ *o.State; own int }) {` + statement + "}"
	}
	scripting := func(declaration string) string { return header + `import "` + hostPackage + `"; ` + declaration }
	examples := map[string][]string{ // by the rule that they break
		"": {
			importing(module + "provision/operation"),
			writing("in.State, in.own = s, len(s.UID); m = s.Machines[m.Name]"),
			header + "// They call the same function.",
			scripting(`func f(c host.Code, v string) bool { return host.Header("a", [2]string{"v", v})+c != "" }`),
			header + `const c = "a prefix: to fix" // fix: in a comment`,
			header + `import "` + module + `inventory/diag"; const c = "  " + diag.FixLabel + "b"`,
		},
		"imports": {importing(module + "provision/operation/apply"), importing(module + "provision/internal/fleet/ssh")},
		"doc":     {"package x"},
		"output":  {importing("log"), header + `import "fmt"; func f() { fmt.Println() }`},
		"observation": {
			writing(`s.UID = ""`), writing(`in.UID += "x"`), writing("in.State.API.Err = nil"), writing("*s = o.State{}"),
			writing(`s.Machines[""] = m`), writing(`delete(s.Machines, "")`), writing(`m.Name = ""`),
		},
		"words": {
			header + "// Nobody reads it.", header + "/* somebody's */", header + "// It is\n// told.",
			header + `const c = "a\nwhoever"`, header + "const c = `has the say`", header + `var v = "all the " + "same"`,
		},
		"scripts": {
			scripting(`var s = host.Script{Text: "true"}`), scripting(`func f(v string) host.Code { return host.Code(v) }`),
			scripting(`func f(c host.Code) host.Code { return c + "true" }`), header + `var argv = []string{"sh", "-c"}`,
		},
		"limits": {header + `import "context"; var _, _ = context.WithTimeout(nil, 1)`},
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
			if got := tr.problems(tr.example(t, "provision/operation/x", source)); kinds(got) != rule {
				t.Errorf("%s\ngot %q, want %q", source, got, rule)
			}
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

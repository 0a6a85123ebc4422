package inventory

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/inventory/internal/upstream"
)

// checkSettings checks the flags and configuration that the inventory passes to etcd and Kubernetes, so that
// mistakes are found before they reach a host. It runs before hosts inherit settings from the cluster, so that
// each setting is checked once, where it is written.
func (d *decoder) checkSettings(c *Cluster) {
	s := settingsChecker{d, map[string]bool{}, c.Etcd.Where.Written("version")}
	s.program("etcd", c.Etcd.Version, c.Etcd.Where, c.Etcd.ExtraArgs, nil)
	s.written = c.Where.Written("kubernetes")
	s.program("kube-apiserver", c.Kubernetes, c.APIServer.Where, c.APIServer.ExtraArgs, nil)
	s.program("kube-controller-manager", c.Kubernetes, c.ControllerManager.Where, c.ControllerManager.ExtraArgs, nil)
	s.program("kube-scheduler", c.Kubernetes, c.Scheduler.Where, c.Scheduler.ExtraArgs, nil)
	s.program("kube-proxy", c.Kubernetes, c.KubeProxy.Where, c.KubeProxy.ExtraArgs, c.KubeProxy.Config)
	s.program("kubelet", c.Kubernetes, c.Kubelet.Where, c.Kubelet.ExtraArgs, c.Kubelet.Config)
	for _, h := range c.Hosts() {
		s.program("kubelet", c.Kubernetes, h.Kubelet.Where, h.Kubelet.ExtraArgs, h.Kubelet.Config)
		if h.KubeProxy != nil {
			s.program("kube-proxy", c.Kubernetes, h.KubeProxy.Where, nil, h.KubeProxy.Config)
		}
	}
}

// settingsChecker reports each problem once, even if several hosts of a for_each block have it.
type settingsChecker struct {
	d        *decoder
	reported map[string]bool
	// written is true if the inventory sets the program's version. Otherwise settings are checked against the
	// default version, which an existing cluster may not run, so errors are saved in Cluster.assumed instead
	// of being reported.
	written bool
}

// program checks the flags and the configuration of one program against those that drover has on record for it. w
// holds their positions in the inventory.
func (s settingsChecker) program(name, version string, w Where, flags Args, config Settings) {
	if version == "" || len(flags)+len(config) == 0 { // an invalid version is reported elsewhere
		return
	}
	p := upstream.Find(name, version)
	report := func(at diag.Range, problem diag.Problem) {
		problem.At = &at
		if !p.Covers(version) { // the record is for another version, so only warn
			problem.Severity = diag.Warning
			problem.Detail = fmt.Sprintf("drover checked this against %s %s; version %s may accept it.", name, p.Version, version)
		}
		if key := problem.Error(); !s.reported[key] {
			s.reported[key] = true
			// A retired flag is right for a cluster that has yet to be upgraded.
			if problem.Severity == diag.Error && (!s.written || problem.Code == CodeRetiredSetting) {
				s.d.cluster.assumed = append(s.d.cluster.assumed, problem)
				return
			}
			s.d.report(problem)
		}
	}
	for _, flag := range sortedKeys(flags) {
		if p.Retired(flag) {
			report(w.AtKey("extra_args", flag), diag.Problem{
				Code: CodeRetiredSetting, Summary: fmt.Sprintf("%s %s no longer has the flag %q", name, p.Version, flag),
				Detail: "The program does not start with an unknown flag.", Fix: cmp.Or(Instead(name, version, flag), "remove it"),
			})
		} else if !slices.Contains(p.Flags, flag) {
			report(w.AtKey("extra_args", flag), diag.Problem{
				Code: CodeUnknownSetting, Summary: fmt.Sprintf("%s %s has no flag %q", name, p.Version, flag),
				Detail: "The program does not start with an unknown flag.", Fix: settingFix(flag, p.Flags),
			})
		}
	}
	for _, key := range sortedKeys(config) {
		at, what := w.AtKey("config", key), member("config", key)
		unknown, err := p.Check(key, config[key])
		for _, u := range unknown {
			report(at, diag.Problem{
				Code: CodeUnknownSetting, Severity: diag.Warning, Summary: fmt.Sprintf("%s %s has no setting %q", name, p.Version, u.Path),
				Detail: "The program ignores unknown settings, so this has no effect.", Fix: settingFix(u.Path[strings.LastIndex(u.Path, ".")+1:], u.Siblings),
			})
		}
		if err != nil {
			report(at, invalidSetting(what, err))
		}
		if word, is := config[key].(string); is && word != "" && p.Values[key] != nil && !slices.Contains(p.Values[key], word) {
			report(at, diag.Problem{Code: CodeChoice, Summary: fmt.Sprintf("%s cannot be %q", what, word), Fix: suggest(word, p.Values[key])})
		}
	}
}

// settingFix returns the fix for a name that a program does not have.
func settingFix(name string, known []string) string {
	if near := nearest(name, known); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return "remove it"
}

// invalidSetting returns the problem of a value that a program cannot read.
func invalidSetting(what string, err error) diag.Problem {
	p := diag.Problem{
		Code: CodeWrongType, Summary: fmt.Sprintf("%s cannot be read: %v", what, err),
		Fix: `write it as the configuration file has it: a duration as "1m30s", a quantity as "500Mi"`,
	}
	if wrong := (*json.UnmarshalTypeError)(nil); errors.As(err, &wrong) && wrong.Field != "" {
		got := strings.NewReplacer("array", "list", "object", "map", "bool", "truth value").Replace(wrong.Value)
		// For a map, the error names the field, not the key in it.
		p.Summary = fmt.Sprintf("%s has a %s where %s belongs", member("config", wrong.Field), got, kindOfType(wrong.Type))
		p.Fix = "write " + kindOfType(wrong.Type)
		if wrong.Type.Kind() == reflect.String {
			p.Fix = `put it in quotes; a duration has a unit: "90s"`
		}
	}
	return p
}

func kindOfType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Slice:
		return "a list"
	case reflect.Map, reflect.Struct:
		return "a map"
	}
	return "a whole number"
}

package manifests

import (
	"io/fs"
	"maps"
	"slices"
	"strings"
)

// Effect says what a running component needs after a change of one of its files.
type Effect string

// The effects.
const (
	Restart Effect = "restart"
	Reload  Effect = "reload" // systemctl reload: connections survive
	Nothing Effect = "nothing"
)

// File is a rendered file. Its owner is root:root.
type File struct {
	Path    string
	Mode    fs.FileMode
	Content []byte
	Effect  Effect
}

// Object is a Kubernetes object, like the content of client-go's Unstructured.
type Object = map[string]any

// Service has the settings that all units share.
type Service struct {
	// ExtraArgs are flags without their dashes. They override drover's.
	ExtraArgs map[string]string
	// RestrictOOMScore leaves oom_score_adj unset. On some hosts (containers without CAP_SYS_RESOURCE) even
	// root cannot lower it, and the unit would fail to start.
	RestrictOOMScore bool
}

// args are flags without their dashes.
type args map[string]string

// with returns the flags with those of the inventory, which take precedence.
func (a args) with(extra map[string]string) args {
	all := maps.Clone(a)
	maps.Copy(all, extra)
	return all
}

// lines returns the flags for a unit file: sorted, one per line.
func (a args) lines() []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(a)) {
		out = append(out, quote("--"+name+"="+a[name]))
	}
	return out
}

// quote escapes an argument of ExecStart=. systemd would otherwise expand % and $ and split it at
// spaces; see systemd.service(5), "Command lines".
func quote(arg string) string {
	arg = strings.ReplaceAll(strings.ReplaceAll(arg, "%", "%%"), "$", "$$")
	if !strings.ContainsAny(arg, " \t\n\"'\\;") {
		return arg
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\t", `\t`).Replace(arg) + `"`
}

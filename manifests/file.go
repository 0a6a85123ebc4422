package manifests

import (
	"io/fs"
	"maps"
	"regexp"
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

// Service holds the settings that the systemd units of all components share.
type Service struct {
	// ExtraArgs are command-line flags from the inventory, named without the leading dashes. They override
	// drover's.
	ExtraArgs map[string]string
	// RestrictOOMScore omits OOMScoreAdjust from the unit. On some hosts (containers without CAP_SYS_RESOURCE) even
	// root cannot lower the OOM score, and the unit would fail to start.
	RestrictOOMScore bool
}

// args are a program's command-line flags, named without the leading dashes.
type args map[string]string

// with returns a copy of a with the flags in extra added. Those take precedence.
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

// flagLine matches a line that args.lines has rendered.
var flagLine = regexp.MustCompile(`(?m)^  "?--([^=\s]+)=(.*?)"?(?: \\)?$`)

// Flags returns the flags in a rendered unit, by their names. Special characters in values stay escaped.
func Flags(unit []byte) map[string]string {
	flags := map[string]string{}
	for _, m := range flagLine.FindAllStringSubmatch(string(unit), -1) {
		flags[m[1]] = m[2]
	}
	return flags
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

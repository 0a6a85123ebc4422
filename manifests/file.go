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

// with returns a copy of a with the flags in extra added. Those take precedence, but are added to drover's
// admission plugins and feature gates.
func (a args) with(extra map[string]string) args {
	all := maps.Clone(a)
	maps.Copy(all, extra)
	for _, list := range []string{"enable-admission-plugins", "feature-gates"} {
		if a[list] == "" {
			continue
		}
		// A plugin must not be both enabled and disabled.
		named := strings.FieldsFunc(extra[list]+","+extra["disable-admission-plugins"], func(r rune) bool { return strings.ContainsRune(",= ", r) })
		ours := slices.DeleteFunc(strings.Split(a[list], ","), func(entry string) bool {
			name, _, _ := strings.Cut(entry, "=")
			return slices.Contains(named, name)
		})
		all[list] = strings.Trim(strings.Join(ours, ",")+","+extra[list], ",")
	}
	if all["authorization-config"] != "" { // the API server takes only one of the two
		delete(all, "authorization-mode")
	}
	if all["tls-min-version"] == "TLS1.3" { // etcd then refuses a list of ciphers
		delete(all, "cipher-suites")
	}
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

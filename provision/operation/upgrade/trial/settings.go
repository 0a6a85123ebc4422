package trial

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// kind is a kind of setting, as messages name it.
type kind string

const (
	flag   kind = "flag"
	gate   kind = "feature gate"
	plugin kind = "admission plugin"
	api    kind = "API version"
	field  kind = "setting"
)

// setting is something that a program is started with, and that another version may not take.
type setting struct {
	program string
	kind    kind
	name    string
	entry   string // as it is written in the list of a flag: "NAME=true"
}

// use is a place where a setting is made.
type use struct {
	setting
	at diag.Range // in the inventory; the zero value if drover makes the setting itself
}

// Use is how a program is configured on one host.
type Use struct {
	Program string
	Flags   map[string]string // of its unit
	Config  map[string]any    // its configuration file; nil if it has none
	Where   inventory.Where   // the positions of its block in the inventory
}

// uses lists the settings of u, except the fields of its configuration file.
func (u Use) uses() (all []use) {
	lists := map[string]kind{"feature-gates": gate, "runtime-config": api, "enable-admission-plugins": plugin, "disable-admission-plugins": plugin}
	for _, name := range slices.Sorted(maps.Keys(u.Flags)) {
		at := u.at("extra_args", name)
		all = append(all, use{setting{u.Program, flag, name, ""}, at})
		if lists[name] == "" {
			continue
		}
		for entry := range strings.SplitSeq(u.Flags[name], ",") {
			if about := inventory.EntryName(name, entry); about != "" {
				all = append(all, use{setting{u.Program, lists[name], about, strings.TrimSpace(entry)}, at})
			}
		}
	}
	gates, _ := u.Config["featureGates"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		all = append(all, use{setting{u.Program, gate, name, fmt.Sprintf("%s=%v", name, gates[name])}, u.at("config", "featureGates")})
	}
	return all
}

// at returns where the inventory sets a key of a map, or the zero value.
func (u Use) at(attr, key string) diag.Range { return u.Where.Attrs[attr+"."+key] }

// has reports whether the configuration has a field, given as "logging.format". What is in lists counts as present.
func (u Use) has(path string) bool {
	in := u.Config
	for step := range strings.SplitSeq(path, ".") {
		name, _, inList := strings.Cut(step, "[")
		value, ok := in[name]
		if !ok || inList {
			return ok
		}
		in, _ = value.(map[string]any)
	}
	return true
}

// merge adds all fields of from to into, so that one start of a program tries the configurations of all hosts.
func merge(into, from map[string]any) {
	for key, value := range from {
		inner, isMap := value.(map[string]any)
		if !isMap {
			into[key] = value
			continue
		}
		if _, ok := into[key].(map[string]any); !ok {
			into[key] = map[string]any{}
		}
		merge(into[key].(map[string]any), inner)
	}
}

// control returns a setting of the same kind that no version takes. If the program's refusal of it is not recognized,
// its silence about other settings proves nothing.
func (s setting) control() setting {
	s.name = map[kind]string{flag: "drover-no-such-flag", gate: "DroverNoSuchGate", plugin: "DroverNoSuchPlugin", api: "apps/v0", field: "droverNoSuchField"}[s.kind]
	if s.entry = s.name; s.kind != plugin {
		s.entry += "=true"
	}
	return s
}

// question returns the start of the program at path that shows whether it refuses the setting. The further arguments
// make it end soon after it has read the setting.
func (s setting) question(path string) *question {
	// An API server reads its encryption configuration after its plugins and API versions, and before it needs etcd.
	server := []string{
		"--encryption-provider-config=/nonexistent", "--etcd-servers=http://127.0.0.1:1", "--cert-dir=certs", "--advertise-address=192.0.2.1",
		"--service-cluster-ip-range=10.0.0.0/24", "--service-account-issuer=trial", "--service-account-key-file=key", "--service-account-signing-key-file=key",
	}
	start := func(pattern, arg string, more ...string) *question {
		return &question{argv: append([]string{path, arg}, more...), pattern: pattern}
	}
	// The kubelet and kube-proxy print their version before they read gates and files.
	ends := map[string]string{"kubelet": "--config=/nonexistent", "kube-proxy": "--write-config-to=/dev/null"}[s.program]
	switch s.kind {
	case flag:
		return start("unknown flag|flag provided but not defined", "--"+s.name+"=", "--version")
	case gate:
		if ends == "" {
			ends = "--version"
		}
		return start("unrecognized feature gate|locked to (true|false)", "--feature-gates="+s.entry, ends)
	case plugin:
		return start(`plugin [^ ]+ is unknown`, "--enable-admission-plugins="+s.entry, server...)
	case api:
		return start("has not been registered|unknown api groups", "--runtime-config="+s.entry, server...)
	}
	if s.program == "kubelet" {
		ends = "--oom-score-adj=9999" // out of range
	}
	return start(`unknown field \\"[^\\]+`, "--config="+s.program+".json", ends)
}

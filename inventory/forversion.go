package inventory

import (
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/internal/upstream"
)

// This file fits the inventory's flags and settings to another minor version than the one that they were written for.
// A program does not start with a flag, feature gate, admission plugin or API version that it does not have.

// Instead returns what replaces a flag, feature gate, admission plugin or API version that a version of a program, such
// as "kubelet", does not have. It is "" if that is not on record.
func Instead(program, version, name string) string { return upstream.Instead(program, version, name) }

// For returns a copy of the flags without what a version of a program does not have. For a version that is not
// supported, it leaves out nothing.
func (a Args) For(program, version string) Args {
	if len(a) == 0 {
		return a
	}
	lists := map[string]string{
		"feature-gates": upstream.Gates, "runtime-config": upstream.APIs,
		"enable-admission-plugins": upstream.Plugins, "disable-admission-plugins": upstream.Plugins,
	}
	if program == "etcd" {
		lists["feature-gates"] = upstream.EtcdGates
	}
	out, hasFlag := Args{}, has(program, version)
	for flag, values := range a {
		if list := lists[flag]; list != "" {
			known := has(list, version)
			values = slices.DeleteFunc(strings.Split(strings.Join(values, ","), ","), func(entry string) bool {
				name := EntryName(flag, entry)
				return name != "" && !known(name)
			})
			if len(values) == 0 {
				continue
			}
		}
		if hasFlag(flag) {
			out[flag] = values
		}
	}
	return out
}

// EntryName returns the feature gate, admission plugin or GROUP/VERSION that one entry in the list of a flag is about.
// It is "" for an entry that all versions take, such as "api/all=true".
func EntryName(flag, entry string) string {
	name, _, _ := strings.Cut(strings.TrimSpace(entry), "=")
	if flag == "runtime-config" {
		parts := strings.Split(name, "/") // a third part is a resource
		if len(parts) < 2 || parts[0] == "api" || parts[0] == "" {
			return ""
		}
		return parts[0] + "/" + parts[1]
	}
	return name[strings.IndexByte(name, ':')+1:] // a gate may be written as "kube:NAME"
}

// For returns the settings without the feature gates that a version of Kubernetes does not have. Other unknown settings
// stay, because the kubelet and kube-proxy ignore them.
func (s Settings) For(kubernetes string) Settings {
	gates, ok := s["featureGates"].(map[string]any)
	if !ok {
		return s
	}
	known := has(upstream.Gates, kubernetes)
	s, gates = maps.Clone(s), maps.Clone(gates)
	maps.DeleteFunc(gates, func(name string, _ any) bool { return !known(name) })
	if s["featureGates"] = gates; len(gates) == 0 {
		delete(s, "featureGates")
	}
	return s
}

// has returns a test for whether a name is in a list of a version. Without a list, all names are.
func has(list, version string) func(name string) bool {
	names, from := upstream.Names(list, version)
	return func(name string) bool { return from == "" || slices.Contains(names, name) }
}

package catalog

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/manifests"
)

// Claims lists the files, systemd units, packages and sysctls that drover is about to change on a host.
// Conflicts compares them with what Puppet manages there.
type Claims struct {
	Files   []string
	Units   []string
	Stopped []string // units of installed packages that must not run
	// Packages are the packages that drover is about to install.
	Packages []string
	Sysctls  map[string]string // with their wanted values
}

// Conflict is a thing that both Puppet and drover manage.
type Conflict struct {
	What string // the path, unit, package or setting
	Resource
	Why string // what Puppet does to it
	// Bearable means that the conflict may be harmless: an intended override, or a resource whose parameters are
	// unknown.
	Bearable bool
	// Fix says what to do. Empty means: let either Puppet or drover manage the thing.
	Fix string
}

func (c Conflict) String() string {
	return fmt.Sprintf("%s: Puppet's %s %s (%s)", c.What, c.Resource, c.Why, c.Place())
}

// Conflicts returns the conflicts between Puppet's resources and the claims, sorted by What.
func Conflicts(m Managed, claims Claims) []Conflict {
	var all []Conflict
	for _, r := range m.Resources {
		if r.parameters["noop"] == "true" { // in noop mode, Puppet changes nothing
			continue
		}
		all = append(all, r.conflictsWith(claims)...)
	}
	slices.SortStableFunc(all, func(a, b Conflict) int { return strings.Compare(a.What, b.What) })
	return all
}

// conflictsWith returns the conflicts of one Puppet resource. A resource is Bare if only its type and title are
// known, because the host's catalog could not be used.
func (r Resource) conflictsWith(c Claims) []Conflict {
	kind := strings.ToLower(r.Type)
	switch {
	case kind == "file":
		return slices.Concat(r.file(c), r.settingsFile(c))
	case kind == "package":
		return r.pkg(c)
	case kind == "service":
		return r.service(c)
	case kind == "sysctl", strings.HasPrefix(kind, "sysctl::"):
		return r.sysctl(c)
	case kind == "resources", kind == "firewallchain":
		return r.firewall(c)
	}
	return r.part(c)
}

func (r Resource) conflict(what, why string) []Conflict {
	return []Conflict{{What: what, Resource: r, Why: why}}
}

// named returns the name of the managed thing: a parameter, or otherwise the title.
func (r Resource) named(parameter string) string {
	if v := r.parameters[parameter]; v != "" {
		return v
	}
	return r.Title
}

// file returns the conflicts of a Puppet file resource with the files that drover writes.
func (r Resource) file(c Claims) (all []Conflict) {
	at, ensure := path.Clean(r.named("path")), r.parameters["ensure"]
	for _, f := range c.Files {
		switch {
		case f == at && ensure == "absent":
			all = append(all, r.conflict(f, "removes it")...)
		case f == at:
			all = append(all, r.conflict(f, "writes it")...)
		case r.purges(at, f):
			all = append(all, r.conflict(f, "removes what is in that directory and not in its manifests")...)
		case strings.HasPrefix(f, at+"/") && (ensure == "absent" || ensure == "link" || ensure == "file"):
			all = append(all, r.conflict(f, "wants no directory there: ensure => "+ensure)...)
		}
	}
	return append(all, r.dropIn(at, c)...)
}

// unitDirs are the directories in which systemd reads drop-ins, from UNIT.d.
var unitDirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// dropIn returns a conflict if the file at the given path is a systemd drop-in for one of drover's units. The
// conflict is Bearable: a drop-in is a legitimate way to override settings.
func (r Resource) dropIn(at string, c Claims) []Conflict {
	unit, is := strings.CutSuffix(path.Base(path.Dir(at)), ".d")
	if !is || r.parameters["ensure"] == "absent" || path.Ext(at) != ".conf" || !slices.Contains(c.Units, unit) || !slices.Contains(unitDirs, path.Dir(path.Dir(at))) {
		return nil
	}
	return []Conflict{{
		What: unit, Resource: r, Bearable: true, Why: "adds settings in a drop-in, " + at + ", that override drover's",
		Fix: "check that they still fit this unit: drover neither reads nor writes that file",
	}}
}

// purges reports whether a directory resource deletes a file below it.
func (r Resource) purges(dir, file string) bool {
	below, inside := strings.CutPrefix(file, strings.TrimSuffix(dir, "/")+"/")
	recurse := r.parameters["recurse"]
	if !inside || r.parameters["purge"] != "true" || recurse != "true" && recurse != "inf" {
		return false
	}
	steps := strings.Split(below, "/")
	// Files below recurselimit are deleted with the directory that contains them.
	if limit, err := strconv.Atoi(r.parameters["recurselimit"]); err == nil && limit < 1 {
		return false
	}
	for pattern := range strings.SplitSeq(r.parameters["ignore"], "\n") {
		for _, s := range steps {
			if ok, err := path.Match(pattern, s); ok && err == nil {
				return false
			}
		}
	}
	return true
}

// part returns the conflicts of resources that manage a part of a file: a line, a setting, or
// fragments.
func (r Resource) part(c Claims) (all []Conflict) {
	of := []string{r.parameters["path"], r.parameters["target"], r.parameters["incl"]}
	if kind := strings.ToLower(r.Type); kind == "concat" || kind == "concat_file" {
		of = append(of, r.Title)
	}
	for _, f := range c.Files {
		if slices.Contains(of, f) {
			all = append(all, r.conflict(f, "writes it, or a part of it")...)
		}
	}
	slices.Sort(of)
	for _, at := range slices.Compact(of) {
		all = append(all, r.dropIn(path.Clean(at), c)...)
	}
	return all
}

// conflictingPackages are packages with programs that drover installs itself, by unit.
var conflictingPackages = map[string][]string{
	"containerd.service": {"containerd", "containerd.io", "docker.io", "docker-ce", "docker-engine"},
	"kubelet.service":    {"kubelet", "kubernetes-node"},
	"etcd.service":       {"etcd", "etcd-server"},
}

// pkg returns the conflicts of a Puppet package resource. Such a resource may install a second copy of one of
// drover's programs, or remove or pin a package that drover needs.
func (r Resource) pkg(c Claims) (all []Conflict) {
	name, ensure := r.named("name"), r.parameters["ensure"]
	name, _, _ = strings.Cut(name, ":") // without the architecture
	gone := ensure == "absent" || ensure == "purged"
	for _, unit := range c.Units {
		if slices.Contains(conflictingPackages[unit], name) && !gone {
			all = append(all, r.conflict(unit, "installs another one: drover brings its own, in /opt/drover")...)
		}
	}
	if !slices.Contains(c.Packages, name) {
		return all
	}
	switch {
	case gone:
		return append(all, r.conflict("package "+name, "removes it: ensure => "+ensure)...)
	case r.Bare, ensure == "", ensure == "present", ensure == "installed", ensure == "held":
		return all // Puppet and drover both want the package installed
	}
	return append(all, Conflict{What: "package " + name, Resource: r, Why: "decides on its version: ensure => " + ensure, Bearable: true})
}

// service returns a conflict if Puppet controls one of drover's units, or starts a unit that must not run.
func (r Resource) service(c Claims) []Conflict {
	name := r.named("name")
	if !strings.Contains(name, ".") {
		name += ".service"
	}
	runs := r.parameters["ensure"] == "running" || r.parameters["ensure"] == "true" || r.parameters["enable"] == "true"
	switch {
	case slices.Contains(c.Units, name):
		return r.conflict(name, "starts, stops and restarts it")
	case slices.Contains(c.Stopped, name) && (runs || r.Bare):
		return []Conflict{{What: name, Resource: r, Bearable: r.Bare, Why: "starts it, but drover disables it, because drover has its own unit and configuration for this program"}}
	}
	return nil
}

// sysctl returns a conflict if Puppet sets one of drover's kernel settings to another value. Puppet modules differ
// in their parameter names: key or name, value or val.
func (r Resource) sysctl(c Claims) []Conflict {
	key := r.named("key")
	if r.parameters["key"] == "" {
		key = r.named("name")
	}
	want, claimed := c.Sysctls[key]
	if !claimed {
		return nil
	}
	if r.Bare {
		return []Conflict{{What: "sysctl " + key, Resource: r, Why: "sets it to an unknown value", Bearable: true}}
	}
	have := r.parameters["value"]
	if have == "" {
		have = r.parameters["val"]
	}
	switch {
	case r.parameters["ensure"] == "absent":
		return r.conflict("sysctl "+key, "removes it")
	case value(have) == value(want):
		return nil
	}
	return r.conflict("sysctl "+key, fmt.Sprintf("sets it to %q, but drover to %q", have, want))
}

// value normalizes the white space in a sysctl value, for comparison.
func value(text string) string { return strings.Join(strings.Fields(text), " ") }

func isSysctlFile(p string) bool { return p == "/etc/sysctl.conf" || path.Dir(p) == "/etc/sysctl.d" }

// settingsFile returns the conflicts of a file with kernel settings. drover's file is read last at
// boot, but loading another file later overrides it.
func (r Resource) settingsFile(c Claims) (all []Conflict) {
	at := path.Clean(r.named("path"))
	if !isSysctlFile(at) || r.parameters["ensure"] == "absent" {
		return nil
	}
	values, _ := manifests.ParseSysctls(r.parameters["content"])
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if want, claimed := c.Sysctls[key]; claimed && values[key] != value(want) {
			all = append(all, r.conflict("sysctl "+key, fmt.Sprintf("sets it to %q in %s, but drover to %q", values[key], at, want))...)
		}
	}
	return all
}

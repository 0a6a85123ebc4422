// Package upstream has the flags and configuration settings of the upstream programs that drover
// runs, for one version of each supported minor version.
package upstream

import (
	"embed"
	"encoding/json"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	kubeproxy "k8s.io/kube-proxy/config/v1alpha1"
	kubelet "k8s.io/kubelet/config/v1beta1"
	strict "sigs.k8s.io/json"
)

// names has a file LIST-MINOR for each list and supported minor version: the version that it was taken from, and then
// the names. A program's list has all its flags, also hidden ones. The tests compare the files with the programs;
// `go test -update` writes them.
//
//go:embed names
var names embed.FS

// The lists other than those of flags.
const (
	Gates     = "gates"      // the feature gates of Kubernetes
	Plugins   = "plugins"    // the admission plugins
	APIs      = "apis"       // the API versions, as GROUP/VERSION
	EtcdGates = "gates-etcd" // the feature gates of etcd
)

// Minors returns the minor versions for which there is a list, the oldest first.
func Minors(list string) (minors []string) {
	files, _ := fs.Glob(names, "names/"+list+"-[0-9]*") // the pattern is valid
	for _, file := range files {
		minors = append(minors, strings.TrimPrefix(file, "names/"+list+"-"))
	}
	slices.SortFunc(minors, func(a, b string) int { return semver.Compare("v"+a, "v"+b) })
	return minors
}

// Names returns a list for the minor version of version, and the version that it was taken from. Both are empty if there
// is none.
func Names(list, version string) (all []string, from string) {
	text, err := names.ReadFile("names/" + list + "-" + strings.TrimPrefix(semver.MajorMinor("v"+version), "v"))
	if err != nil {
		return nil, ""
	}
	lines := strings.Fields(string(text))
	return lines[1:], lines[0]
}

// Program is an upstream program, such as the kubelet.
type Program struct {
	Name    string
	Version string   // the version that the flags and settings were taken from
	Flags   []string // without dashes
	// Values are the allowed values of some settings. The program does not start with any other
	// value. The list has only the settings that are most often misspelt.
	Values map[string][]string
	// configuration is the Go type of the program's configuration file, or nil.
	configuration reflect.Type
}

// policies are the allowed policies of the kubelet's managers on Linux. Source:
// pkg/kubelet/cm/{cpumanager,memorymanager,topologymanager} in Kubernetes.
var policies = map[string][]string{
	"cpuManagerPolicy":    {"none", "static"},
	"memoryManagerPolicy": {kubelet.NoneMemoryManagerPolicy, kubelet.StaticMemoryManagerPolicy},
	"topologyManagerPolicy": {
		kubelet.NoneTopologyManagerPolicy, kubelet.BestEffortTopologyManagerPolicy,
		kubelet.RestrictedTopologyManagerPolicy, kubelet.SingleNumaNodeTopologyManagerPolicy,
	},
}

// Find returns the program with this name, in the supported minor version that is nearest to version.
func Find(name, version string) Program {
	minors := Minors(name) // not empty: the names are constants
	nearest := minors[0]
	for _, minor := range minors {
		if semver.Compare("v"+minor, "v"+version) <= 0 {
			nearest = minor
		}
	}
	p := Program{Name: name}
	p.Flags, p.Version = Names(name, nearest)
	switch name {
	case "kubelet":
		p.configuration = reflect.TypeFor[kubelet.KubeletConfiguration]()
		p.Values = policies
	case "kube-proxy":
		p.configuration = reflect.TypeFor[kubeproxy.KubeProxyConfiguration]()
	}
	return p
}

// Retired reports whether an earlier minor version has a flag that p lacks.
func (p Program) Retired(flag string) bool {
	return !slices.Contains(p.Flags, flag) && slices.ContainsFunc(Minors(p.Name), func(minor string) bool {
		flags, from := Names(p.Name, minor)
		return semver.Compare("v"+from, "v"+p.Version) < 0 && slices.Contains(flags, flag)
	})
}

// Covers reports whether the flags and settings apply to a version: one of the same minor release that is not newer
// than p.Version. Later patch releases may have more flags and settings.
func (p Program) Covers(version string) bool {
	known, asked := "v"+p.Version, "v"+version
	return semver.MajorMinor(known) == semver.MajorMinor(asked) && semver.Compare(asked, known) <= 0
}

// Unknown is a setting that the program does not have.
type Unknown struct {
	Path     string
	Siblings []string // the known settings at the same level
}

// Check decodes one setting of the configuration file as the program does. The result unknown lists the settings
// that the program would ignore. An error means that the program would not start.
func (p Program) Check(name string, value any) (unknown []Unknown, err error) {
	text, err := json.Marshal(map[string]any{name: value})
	if err != nil {
		return nil, err
	}
	passedOver, err := strict.UnmarshalStrict(text, reflect.New(p.configuration).Interface())
	for _, e := range passedOver {
		if at, ok := e.(strict.FieldError); ok {
			unknown = append(unknown, Unknown{at.FieldPath(), p.siblings(at.FieldPath())})
		}
	}
	return unknown, err
}

// siblings returns the known settings at the same level as path.
func (p Program) siblings(path string) []string {
	in := fields(p.configuration)
	steps := strings.Split(path, ".")
	for _, step := range steps[:len(steps)-1] {
		name, _, _ := strings.Cut(step, "[")
		in = fields(in[name])
	}
	return slices.Sorted(maps.Keys(in))
}

// fields returns the fields of a type by their names in JSON.
func fields(t reflect.Type) map[string]reflect.Type {
	for t != nil && (t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice) {
		t = t.Elem()
	}
	if t == nil || t.Kind() != reflect.Struct {
		return nil
	}
	all := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
			all[name] = f.Type
		}
	}
	return all
}

// Package upstream has the flags and configuration settings of the upstream programs that drover
// runs, for one version of each.
package upstream

import (
	"embed"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	kubeproxy "k8s.io/kube-proxy/config/v1alpha1"
	kubelet "k8s.io/kubelet/config/v1beta1"
	strict "sigs.k8s.io/json"
)

// flags has a file for each program: its version and all its flags, also hidden ones. The tests
// compare the files with the programs; `go test -update` writes them.
//
//go:embed flags
var flags embed.FS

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

// Find returns the program with this name.
func Find(name string) Program {
	text, err := flags.ReadFile("flags/" + name)
	if err != nil {
		panic("upstream: " + err.Error()) // the names are constants
	}
	lines := strings.Fields(string(text))
	p := Program{Name: name, Version: lines[0], Flags: lines[1:]}
	switch name {
	case "kubelet":
		p.configuration = reflect.TypeFor[kubelet.KubeletConfiguration]()
		p.Values = policies
	case "kube-proxy":
		p.configuration = reflect.TypeFor[kubeproxy.KubeProxyConfiguration]()
	}
	return p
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

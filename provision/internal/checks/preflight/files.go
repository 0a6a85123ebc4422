package preflight

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
)

// This file checks that the files named in component settings exist on the hosts.

// setting is a flag or configuration field whose value is a file path.
type setting struct {
	name, file, component string          // the setting, its value, and the component that reads the file
	at                    inventory.Where // position of the component's block in the inventory
	attr                  string          // the inventory attribute that contains the setting
}

// isInputFile reports, by its name, whether a setting refers to an input file. Components create their own logs, lock files and
// sockets.
func isInputFile(name string) bool {
	name = strings.ToLower(name)
	return !strings.HasSuffix(name, "log-file") && !strings.HasSuffix(name, "lock-file") && slices.ContainsFunc([]string{"file", "conf", "config", "provider-bin-dir"}, func(end string) bool { return strings.HasSuffix(name, end) })
}

// createdByDrover reports whether drover creates the file.
func createdByDrover(file string) bool {
	return strings.HasPrefix(file, manifests.PKIDir+"/") || strings.HasPrefix(file, manifests.KubeletDir+"/") ||
		path.Dir(file) == path.Dir(manifests.PKIDir) && path.Ext(file) == ".conf"
}

// files returns the settings that make a host's components read a file that drover does not create.
func files(c *inventory.Cluster, h inventory.Host) []setting {
	var all []setting
	add := func(name string, value any, user, attr string, at inventory.Where) {
		if file, ok := value.(string); ok && strings.HasPrefix(file, "/") && isInputFile(name) && !createdByDrover(file) && !strings.ContainsAny(file, " \t\n*?[") {
			all = append(all, setting{name, file, user, at, attr})
		}
	}
	flags := func(args inventory.Args, user string, at inventory.Where) {
		for name, values := range args {
			for _, v := range values {
				add(name, v, user, "extra_args", at)
			}
		}
	}
	var nested func(s map[string]any, user string, at inventory.Where)
	nested = func(s map[string]any, user string, at inventory.Where) {
		for name, v := range s {
			if inner, ok := v.(map[string]any); ok {
				nested(inner, user, at)
			}
			add(name, v, user, "config", at)
		}
	}
	nested(h.Kubelet.Config, "the kubelet", h.Kubelet.Where)
	flags(h.Kubelet.ExtraArgs, "the kubelet", h.Kubelet.Where)
	nested(c.KubeProxyOf(h).Config, "kube-proxy", c.KubeProxyOf(h).Where)
	flags(c.KubeProxy.ExtraArgs, "kube-proxy", c.KubeProxy.Where)
	if h.Role == inventory.RoleMaster {
		flags(c.Etcd.ExtraArgs, "etcd", c.Etcd.Where)
		flags(c.APIServer.ExtraArgs, "the API server", c.APIServer.Where)
		flags(c.ControllerManager.ExtraArgs, "the controller manager", c.ControllerManager.Where)
		flags(c.Scheduler.ExtraArgs, "the scheduler", c.Scheduler.Where)
	}
	slices.SortFunc(all, func(a, b setting) int { return strings.Compare(a.component+a.name, b.component+b.name) })
	return all
}

// Files returns the paths that the inventory's settings require on any host. The caller tests on the hosts whether they
// exist.
func Files(c *inventory.Cluster) []string {
	var all []string
	for _, h := range c.Hosts() {
		for _, s := range files(c, h) {
			all = append(all, s.file)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// fileMissing reports each setting whose file the host lacks.
func fileMissing(c *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	for _, f := range files(c, s.Host) {
		if !slices.Contains(s.facts.MissingFiles, f.file) {
			continue
		}
		all = append(all, diag.Problem{
			Measured: "no " + f.file, Wanted: f.file,
			Summary: fmt.Sprintf("it has no %s, which %s is to read by the setting %s", f.file, f.component, f.name),
			Fix:     "put the file there (Puppet can), or correct the setting",
			At:      f.at.At(f.attr).Ptr(),
		})
	}
	return all
}

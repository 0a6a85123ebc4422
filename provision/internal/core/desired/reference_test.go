package desired

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/guidetest"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/puppet"
)

// purposes describe configuration files. Units, certificates and programs describe themselves.
var purposes = map[string]string{
	manifests.ContainerdConfigPath:                    "settings of containerd",
	manifests.ContainerdCertsDir + "/HOST/hosts.toml": "how the registry HOST is asked; only with `registry` in the inventory, and for root alone if it has a login",
	manifests.AdmissionPath:                           "what pods may do: the Pod Security Standard `baseline`",
	manifests.AuditPolicyPath:                         "which requests the API server writes to its audit log",
	manifests.AuthenticationPath:                      "what the API server answers without a login, its health, and whose sign-on it accepts",
	manifests.EncryptionPath:                          "the key that encrypts Secrets in etcd",
	manifests.ControllerManagerKubeconfig:             "how kube-controller-manager reaches the API server",
	manifests.SchedulerKubeconfig:                     "how kube-scheduler reaches the API server",
	manifests.ControllerKubeconfig:                    "how drover's controller reaches the API server",
	manifests.KubeProxyKubeconfig:                     "how kube-proxy reaches the API server, with the kubelet's certificate",
	manifests.KubeletConfigPath:                       "settings of the kubelet",
	manifests.KubeProxyConfigPath:                     "settings of kube-proxy",
	manifests.HAProxyConfigPath:                       "the host's load balancer for the API servers; only without `endpoint` in the inventory",
	manifests.LogindPath:                              "lets the kubelet delay a shutdown until pods have ended",
	manifests.SysctlPath:                              "settings of the kernel; [systems](systems.md) names them, and further files on some systems",
	manifests.ModulesPath:                             "modules that the kernel loads when the host starts",
	resource.FactPath:                                 "the fact `drover`, for Facter and Puppet",
	versions.Path:                                     "the versions of what runs from images",
	trust.Seal().Path:                                 "digests of the other keys: the master has all of them",
	pki.ServiceAccountKey().Path:                      "signs the tokens of service accounts",
	pki.ServiceAccountPub().Path:                      "verifies the tokens of service accounts",
	pki.CAs()[0].Cert.Path:                            "the CA of the cluster",
	pki.CAs()[0].Key.Path:                             "the key of the cluster's CA",
	pki.CAs()[1].Cert.Path:                            "the CA of etcd",
	pki.CAs()[1].Key.Path:                             "the key of etcd's CA",
	pki.CAs()[2].Cert.Path:                            "the CA of API servers that extend the API (front proxy)",
	pki.CAs()[2].Key.Path:                             "the key of that CA",
}

// notes are files that runs write on hosts. They are not part of the inventory's wanted state.
var notes = []struct{ path, on, help string }{
	{membership.Path, "all", "the cluster that the host belongs to, and its settings that cannot be changed"},
	{resource.StartedDir, "all", "what each service was started with: `apply` restarts one that was started with something else"},
	{resource.ImagesPath, "all", "the images that came by a bundle or by `artifacts stage`, and are pinned"},
	{manifests.KubeletLoginsPath, "all", "the registries that have a login in the inventory, if any; it has no secret"},
	{lock.EpochDir, "all", "the number of the newest run that changed the host: it refuses an older one that is still at work"},
	{puppet.NotePath, "all", "that drover has disabled the host's Puppet agent; it is there while a run is at work"},
	{lock.Dir, "masters", "the run that holds the cluster's lock; `drover lock show` shows it"},
	{history.Dir, "masters", "the runs that changed the cluster; `drover history` lists them"},
	{lbconfig.LoginPath("*"), "masters", "the user and password of a services block, for root alone"},
	{snapshot.Dir, "masters", "snapshots of etcd; a reset keeps them"},
	{snapshot.BeforeUpgradeDir, "masters", "the snapshot from before the last upgrade"},
	{snapshot.DroppedDir, "masters", "data that a recovery has dropped"},
	{versions.RecordPath, "masters", "which versions the last upgrade changed, for `upgrade --back`"},
	{snapshot.BackupDir, "masters", "the newest backup that the controller has made"},
	{manifests.EtcdJoinPath, "masters", "how etcd begins; it is there until the master has joined"},
}

// written are the directories in which the programs of the cluster write.
var written = []struct{ path, by, help string }{
	{manifests.EtcdDataDir, "etcd", "the data of the cluster"},
	{manifests.KubeletDir, "kubelet", "volumes of pods, and the kubelet's own certificates"},
	{manifests.KubeletKubeconfig, "drover", "how the kubelet reaches the API server; written once, when the host joins"},
	{manifests.ContainerdCertsDir, "drover", "settings and CAs of registries, also of those that the inventory no longer names; yours stay"},
	{manifests.KubeletBootstrapKubeconfig, "drover", "only on hosts that joined with an older drover"},
	{"/var/lib/containerd", "containerd", "images and containers"},
	{"/run/containerd", "containerd", "sockets"},
	{"/run/nri", "containerd", "a socket"},
	{"/run/netns", "containerd", "networks of pods, named `cni-…`"},
	{"/etc/systemd/logind.conf.d/99-kubelet.conf", "kubelet", "how long it may delay a shutdown"},
	{"/var/log/pods", "kubelet", "logs of pods"},
	{"/var/log/containers", "kubelet", "links to these logs"},
	{path.Dir(manifests.AuditLogPath), "kube-apiserver", "the audit log; a reset keeps it"},
	{manifests.CNIConfDir, "Calico", "the network of pods: `10-calico.conflist`, `calico-kubeconfig`"},
	{manifests.CNIBinDir, "Calico", "its plugins"},
	{"/var/lib/calico", "Calico", "the name of the node"},
	{"/run/calico", "Calico", "sockets"},
	{"/var/log/calico", "Calico", "logs"},
	{"/var/lib/cni", "Calico", "networks that pods have"},
}

// placed is a wanted file.
type placed struct {
	path, mode, help string
	master, node     bool
}

func (p placed) on() string {
	switch {
	case p.master && p.node:
		return "all"
	case p.master:
		return "masters"
	}
	return "nodes"
}

var (
	description = regexp.MustCompile(`(?m)^Description=(.+)$`)
	mirrored    = regexp.MustCompile(`certs\.d/[^/]+/`)
)

// files returns the files of a resource.
func files(r resource.Resource) []placed {
	one := func(p string, mode os.FileMode, help string) placed {
		p = mirrored.ReplaceAllString(p, "certs.d/HOST/")
		return placed{path: p, mode: fmt.Sprintf("%04o", mode.Perm()), help: cmp.Or(help, purposes[p])}
	}
	switch r := r.(type) {
	case resource.File:
		help := ""
		if found := description.FindSubmatch(r.Content); found != nil {
			help = "service: " + string(found[1])
		}
		return []placed{one(r.Path, r.Mode, help)}
	case resource.Shared:
		return []placed{one(r.File.Path, r.File.Mode, "")}
	case resource.Fact:
		return []placed{one(resource.FactPath, 0o644, "")}
	case resource.Certificate:
		use := "to serve with"
		if !slices.Contains(r.Cert.Leaf.Usages, pki.Server) {
			use = "to log in with, as `" + r.Cert.Leaf.CommonName + "`"
		}
		ca := string(r.Cert.CA)
		return []placed{
			one(r.Cert.Cert.Path, r.Cert.Cert.Mode, "certificate "+use+", signed by `"+ca+".crt`"),
			one(r.Cert.Key.Path, r.Cert.Key.Mode, "its key"),
		}
	}
	return nil
}

// The reference lists every file of the example clusters, and every file that runs leave.
func TestReference(t *testing.T) {
	all, programs := map[string]placed{}, map[string]placed{}
	note := func(to map[string]placed, p placed, host string) {
		if have, known := to[p.path]; known {
			p.master, p.node = have.master, have.node
		}
		p.master, p.node = p.master || strings.Contains(host, "master"), p.node || !strings.Contains(host, "master")
		to[p.path] = p
	}
	for _, example := range []string{"lab", "production"} {
		for _, r := range build(t, "../../../../examples/"+example) {
			for _, p := range files(r) {
				if p.help == "" {
					t.Errorf("the reference does not say what %s is for", p.path)
				}
				note(all, p, r.Item().ID.Host())
			}
			if a, ok := r.(resource.Artifact); ok {
				note(programs, placed{path: resource.OptDir + "/" + a.Component}, r.Item().ID.Host())
			}
			if p, ok := r.(resource.Program); ok {
				note(programs, placed{path: resource.OptDir + "/" + p.Name}, p.Host)
			}
		}
	}
	for p := range purposes {
		if _, there := all[p]; !there {
			t.Errorf("the reference says what %s is for, and no host has it", p)
		}
	}
	var page strings.Builder
	item := func(path, about, help string) {
		page.WriteString(guidetest.Item("", fmt.Sprintf("`%s` (%s): %s", path, about, help)))
	}
	page.WriteString(`# Every file that drover puts on a host

All files belong to root. Each is listed with the hosts that have it: all, masters or nodes.
` + "`drover reset`" + ` removes them.

## Configuration

drover alone writes these files. ` + "`drover apply`" + ` undoes what others change in them, so keep them out
of Puppet. Change the inventory instead, or add settings to a service in a drop-in, such as
` + "`/etc/systemd/system/kubelet.service.d/50-site.conf`" + `: drover leaves drop-ins alone.

`)
	for _, p := range sorted(all) {
		item(p.path, p.on()+", "+p.mode, p.help)
	}
	page.WriteString(`
## Programs

Each directory has one directory for each version, and the link ` + "`current`" + ` to the version in use.

`)
	for _, p := range sorted(programs) {
		fmt.Fprintf(&page, "- `%s` (%s)\n", p.path, p.on())
	}
	page.WriteString(`
## Notes

By these files, drover knows what it did on a host. Do not change or remove them.

`)
	for _, n := range notes {
		item(n.path, n.on, n.help)
	}
	page.WriteString(`
## Data of the cluster's programs

The program in brackets writes here while it runs. drover leaves that alone, and so should Puppet.

`)
	for _, w := range written {
		item(w.path, w.by, w.help)
	}
	guidetest.Page(t, *update, "reference-files", page.String())
}

func sorted(all map[string]placed) []placed {
	var out []placed
	for _, p := range all {
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b placed) int { return strings.Compare(a.path, b.path) })
	return out
}

// A reset removes exactly what the reference lists.
func TestReferenceOfDataIsWhatAResetRemoves(t *testing.T) {
	script, err := os.ReadFile("../steps/reset/reset.sh")
	if err != nil {
		t.Fatal(err)
	}
	begin, end := strings.Index(string(script), "\nbackups() {"), strings.Index(string(script), "\n# mounts:")
	if begin < 0 || end < begin {
		t.Fatal("reset.sh has no functions backups and data any more")
	}
	removed := regexp.MustCompile(`(?m)(?:^|\s)(/[a-z][\w./*-]+)`).FindAllStringSubmatch(string(script)[begin:end], -1)
	var documented []string
	for _, w := range written {
		documented = append(documented, w.path)
	}
	for _, n := range notes {
		documented = append(documented, n.path)
	}
	within := func(p, dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }
	for _, m := range removed {
		if !slices.ContainsFunc(documented, func(dir string) bool { return within(m[1], dir) }) {
			t.Errorf("a reset removes %s, and the reference does not tell of it", m[1])
		}
	}
	for _, w := range written {
		if !slices.ContainsFunc(removed, func(m []string) bool { return within(m[1], w.path) }) {
			t.Errorf("the reference tells of %s, and a reset leaves it", w.path)
		}
	}
}

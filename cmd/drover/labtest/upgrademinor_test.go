package labtest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
)

// proven returns the upgrade of a component that the guide calls proven.
func proven(component string) inventory.Upgrade {
	all := inventory.ProvenUpgrades()
	return all[slices.IndexFunc(all, func(u inventory.Upgrade) bool { return u.Component == component })]
}

// minorSets are the components in their neighbouring minor versions.
func minorSets() []string { return []string{"minor-kubernetes", "minor-etcd", "minor-containerd"} }

// earlier makes a cluster with the versions that the proven upgrades begin at, and a mirror that has the later ones too.
func earlier(t *testing.T, s shape, change func(*shape)) *cluster {
	t.Helper()
	suite.Need(t)
	compiled := compiledSets(t, minorSets()...)
	c := begin(t, threeLab, s)
	c.serveNewer(t, &c.shape, compiled)
	c.declare(t, func(s *shape) {
		s.Kubernetes, s.Etcd, s.Containerd = proven("kubernetes").From, proven("etcd").From, proven("containerd").From
		change(s)
	})
	c.bootstrap(t)
	return c
}

// declare changes the inventory, and locks its releases. Puppet never sees a version that is not locked.
func (c *cluster) declare(t testing.TB, change func(*shape)) {
	t.Helper()
	s := c.shape
	change(&s)
	s.Cluster = c.Name
	if r := drover(t, c.inventory(t, c.Name+"-next", s), "artifacts", "lock"); r.Code != 0 {
		t.Fatal(r)
	}
	c.set(t, s)
}

// upgrade runs `drover upgrade`, which has to succeed, and returns what it has printed.
func (c *cluster) upgrade(t testing.TB, flags ...string) string {
	t.Helper()
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	out, code := c.droverWithin(ctx, waited(append([]string{"upgrade", "--auto-approve"}, flags...)...)...)
	if code != 0 {
		t.Fatalf("upgrade %v: exit %d:\n%s", flags, code, out)
	}
	t.Logf("upgrade %v from %s took %s:\n%s", flags, start.Format(time.TimeOnly), time.Since(start).Round(time.Second), out)
	return out
}

// runs fails unless the processes on all hosts are of these versions, and all nodes take pods.
func (c *cluster) runs(t *testing.T, kubernetes, etcd, containerd string) {
	t.Helper()
	for _, host := range c.hosts() {
		want := map[string]string{"kubelet": kubernetes, "kube-proxy": kubernetes, "containerd": containerd}
		if slices.Contains(c.masters(), host) {
			want["etcd"], want["kube-apiserver"], want["kube-controller-manager"], want["kube-scheduler"] = etcd, kubernetes, kubernetes, kubernetes
		}
		programs := c.ssh(t, host, `for unit in kubelet kube-proxy containerd etcd kube-apiserver kube-controller-manager kube-scheduler; do
readlink /proc/$(systemctl show -P MainPID $unit)/exe || :; done`)
		for program, version := range want {
			if !strings.Contains(programs, "/opt/drover/"+program+"/"+version+"/") {
				t.Errorf("%s is to run %s %s, and runs:\n%s", host, program, version, programs)
			}
		}
	}
	if got := c.kubectl(t, "get", "nodes", "-o", "jsonpath={.items[*].spec.unschedulable}"); got != "" {
		t.Errorf("nodes are cordoned: %s", got)
	}
}

// Each proven upgrade is made and taken back while clients behind both BIG-IPs ask, through a virtual server and along
// the routes of BGP, and while another writes to the API. Puppet's commands run all the time.
func TestMinorUpgrades(t *testing.T) {
	k, e, r := proven("kubernetes"), proven("etcd"), proven("containerd")
	c := earlier(t, shape{Masters: 3, Nodes: 2, Routers: 2, Services: independent()}, func(*shape) {})
	c.kubectl(t, "label", "namespace", "default", "drover.io/bigip-readiness-gate=true")
	// All machines share two cores, which an upgrade keeps busy. The servers must get their share, and stay ready.
	web := c.web(t)
	web["resources"], web["readinessProbe"].(map[string]any)["timeoutSeconds"] = map[string]any{"requests": map[string]any{"cpu": "600m"}}, 5
	c.kubectlIn(t, list(t, []any{deployment("web", 2, web)}), "apply", "-f", "-")
	c.kubectl(t, "create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=1")
	c.expose(t)
	c.settled(t, "web")
	c.answeredWithin(t, 30*time.Second, "web", c.askByHTTP)
	defer c.harmlessPuppet(t)()
	works := func(t *testing.T) {
		c.works(t)
		c.kubectl(t, "delete", "pods,services", "-l", "on") // no controller has them, so they would stop a drain
	}

	c.declare(t, func(s *shape) { s.Kubernetes, s.Etcd, s.Containerd = k.To, e.To, r.To })
	c.tells(t, "check", 0, "an upgrade waits: kubernetes "+k.From)
	c.serving(t, func(t *testing.T) { c.upgrade(t, "--all") })
	c.runs(t, k.To, e.To, r.To)
	t.Run("upgraded", works)
	c.inSync(t)

	c.serving(t, func(t *testing.T) {
		if out := c.upgrade(t, "--back"); !regexp.MustCompile(`before-upgrade/etcd-\S+\.db, \S+ old`).MatchString(out) {
			t.Error("it names no snapshot")
		}
		c.runs(t, k.From, e.To, r.To)
		c.declare(t, func(s *shape) { s.Kubernetes, s.Etcd, s.Containerd = k.From, e.From, r.From })
		c.upgrade(t, "--back", "--all")
	})
	c.runs(t, k.From, e.From, r.From)
	t.Run("back", works)
	c.inSync(t)
}

// serving makes a change under load, and fails if a request or a write does. Each client asks the Service in turn at its
// virtual server and at its cluster address.
func (c *cluster) serving(t *testing.T, change func(*testing.T)) {
	t.Helper()
	routed := c.kubectl(t, "get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
	endWrites := c.writes(t)
	c.losesNoRequest(t, func(a *asking, ctx context.Context) {
		a.to = append(a.to, routed)
		a.run(ctx)
	}, change)
	endWrites(t)
}

// workload is an object in an API version that Kubernetes 1.37 does not have.
const workload = `{"apiVersion": "scheduling.k8s.io/v1alpha2", "kind": "Workload", "metadata": {"name": "batch"},
"spec": {"podGroupTemplates": [{"name": "all", "schedulingPolicy": {"basic": {}}}]}}`

// A cluster runs with settings that the next minor versions do not take. The upgrade names each and stops nothing.
// Without them it is killed again and again, and ends as an undisturbed one.
func TestMinorUpgradeNamesWhatGoesAndGoesOn(t *testing.T) {
	k, e, r := proven("kubernetes"), proven("etcd"), proven("containerd")
	c := earlier(t, shape{Masters: 1, Nodes: 1, Routers: 1}, func(s *shape) {
		s.EtcdArgs = map[string]string{"experimental-compaction-batch-limit": "500"}
		s.APIServerArgs = map[string]string{
			"disable-admission-plugins": "JobValidation", "runtime-config": "scheduling.k8s.io/v1alpha2=true",
			"feature-gates": "GenericWorkload=true,GangScheduling=true",
		}
		s.ManagerArgs = `"concurrent-service-syncs" = "2"` + "\n" + `"feature-gates" = "HPAConfigurableTolerance=false"`
		s.KubeletArgs, s.ArgsOfFirstNode, s.ProxyArgs = `"global-housekeeping-interval" = "2m"`, `"storage-driver-db" = "x"`, `"boot-id-file" = "/proc/sys/kernel/random/boot_id"`
		s.KubeletConfig = "featureGates = { SidecarContainers = true }\neventRecordQPS = 0"
	})
	c.kubectlIn(t, workload, "create", "-f", "-")
	defer c.harmlessPuppet(t)()
	t.Run("named", c.namesWhatGoes)

	// This gate is new, so the API server must get it with its new version and lose it with the old one.
	const newGate = "HPAGeneration"
	c.kubectl(t, "delete", "workload", "batch")
	c.declare(t, func(s *shape) {
		s.APIServerArgs, s.EtcdArgs, s.Etcd = map[string]string{"feature-gates": newGate + "=true"}, nil, e.From
		s.ManagerArgs, s.KubeletArgs, s.ArgsOfFirstNode, s.ProxyArgs, s.KubeletConfig = "", "", "", "", ""
	})
	hasGate := func(want bool) {
		t.Helper()
		if unit := c.ssh(t, "kube-master-1", "cat /etc/systemd/system/kube-apiserver.service"); strings.Contains(unit, newGate) != want {
			t.Errorf("%s is to be there: %v\n%s", newGate, want, unit)
		}
	}
	c.drive(t, waited("apply", "--auto-approve")...)
	hasGate(false)
	if out := c.upgrade(t, "--trial"); strings.Contains(out, ".hcl:") || !strings.Contains(out, "take all settings") {
		t.Error("without those lines, something is named")
	}
	c.upgrade(t, "--without-room")
	hasGate(true)
	end := func() []string { // without what counts the upgrades, and the times of snapshots
		return slices.DeleteFunc(c.end(t), func(line string) bool {
			return strings.Contains(line, "upgrade.drover") || strings.Contains(line, "etcd-snapshots")
		})
	}
	undisturbed := end()
	t.Run("the snapshot becomes a backup", func(t *testing.T) {
		recipient, key := operatorKey(t)
		file := filepath.Join(t.TempDir(), "backup")
		c.drive(t, waited("backup", "--before-upgrade", "--out", file, "--recipient", recipient)...)
		c.verifyBackup(t, file, key)
	})
	c.upgrade(t, "--back", "--without-room")
	hasGate(false)
	c.runs(t, k.From, e.From, r.From)

	for _, at := range []string{
		"started kube-master-1/trial", "started kube-master-1/snapshot", "done kube-master-1/artifact:kube-apiserver",
		"started kube-master-1/unit:kube-apiserver", "started kube-master-1/unit:kube-scheduler", "done cluster/cordon:kube-node-1",
		"done kube-node-1/artifact:kubelet", "started kube-node-1/unit:kube-proxy", "started cluster/drain:kube-master-1", "done kube-master-1/unit:kubelet",
	} {
		c.killedAt(t, at, waited("upgrade", "--auto-approve", "--without-room")...)
	}
	c.upgrade(t, "--without-room")
	c.runs(t, k.To, e.From, r.From)
	c.inSync(t)
	if got := end(); !slices.Equal(got, undisturbed) {
		t.Errorf("another end than that of an undisturbed run (-want +got):\n%s", cmp.Diff(undisturbed, got))
	}
}

// namesWhatGoes: each line is named with its number, and with what to do.
func (c *cluster) namesWhatGoes(t *testing.T) {
	processes := func() (all string) {
		for _, host := range c.hosts() {
			all += c.ssh(t, host, "systemctl show -P MainPID etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy containerd")
		}
		return all
	}
	before := processes()
	refused := func(named [][3]string) {
		t.Helper()
		r := c.drover(t, waited("upgrade", "--auto-approve", "--without-room")...)
		t.Log(r)
		text, err := os.ReadFile(c.path())
		if err != nil || r.Code != 1 {
			t.Fatalf("%v: %s", err, r)
		}
		for _, n := range named {
			place := ""
			if written := n[0]; written != "" {
				place = fmt.Sprintf(`\.hcl:%d:\d+: .*`, 1+strings.Count(string(text[:strings.Index(string(text), written)]), "\n"))
			}
			if !regexp.MustCompile(place + regexp.QuoteMeta(n[1]) + `.*\n\s+fix: .*` + regexp.QuoteMeta(n[2])).MatchString(r.Stdout + r.Stderr) {
				t.Errorf("it does not name %q", n)
			}
		}
	}
	c.declare(t, func(s *shape) { s.Etcd = proven("etcd").To })
	refused([][3]string{{"experimental-", `no flag "experimental-compaction-batch-limit"`, `write "compaction-batch-limit" instead`}})
	c.declare(t, func(s *shape) { s.Etcd, s.Kubernetes = proven("etcd").From, proven("kubernetes").To })
	refused([][3]string{
		{"global-house", `kubelet 1.37.2 has no flag "global-housekeeping-interval"`, "only housekeeping-interval stays"},
		{"storage-driver-db", `kubelet 1.37.2 has no flag "storage-driver-db"`, "/metrics/cadvisor"},
		{"boot-id-file", `kube-proxy 1.37.2 has no flag "boot-id-file"`, "nothing replaces it"},
		{"concurrent-service", `kube-controller-manager 1.37.2 has no flag "concurrent-service-syncs"`, "no effect"},
		{"JobValidation", `has no admission plugin "JobValidation"`, "remove it from the list"},
		{"GangScheduling", `kube-apiserver 1.37.2 has no feature gate "GangScheduling"`, "GenericWorkload"},
		{"SidecarContainers", `kubelet 1.37.2 has no feature gate "SidecarContainers"`, "remove it"},
		{"HPAConfigurable", "refuses HPAConfigurableTolerance=false", "always true"},
		{"runtime-config", `has no API version "scheduling.k8s.io/v1alpha2"`, "scheduling.k8s.io/v1"},
		{"eventRecordQPS", "eventRecordQPS = 0 means no limit", "write 50"},
		{"", "scheduling.k8s.io/v1alpha2 Workload: default/batch", "scheduling.k8s.io/v1"},
	})
	c.drive(t, waited("apply", "--auto-approve")...) // as after any run that failed, the hosts' facts say that one was cut short
	c.tells(t, "check", 0, "an upgrade waits")
	if after := processes(); after != before {
		t.Errorf("the processes were %q, and are %q", before, after)
	}
}

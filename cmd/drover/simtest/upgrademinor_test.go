package simtest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// newGate is a feature gate that Kubernetes has since 1.37.
const newGate = "HPAGeneration"

// withGate sets a feature gate for the API servers and the kubelets.
func withGate(name string) string {
	return fmt.Sprintf("apiserver { extra_args = { feature-gates = \"%s=true\" } }\nkubelet { config = { featureGates = { %[1]s = true } } }\n", name)
}

// declare writes a version of Kubernetes and further settings into the inventory, and locks the releases.
func declare(tb testing.TB, f *fleettest.Fleet, version, settings string, flags ...string) {
	tb.Helper()
	f.Settings = settings
	f.Add(0)
	name := filepath.Join(f.Dir, "inventory.hcl")
	text, err := os.ReadFile(name)
	if err == nil {
		err = os.WriteFile(name, bytes.Replace(text, []byte("  pod_cidr "), fmt.Appendf(nil, "  kubernetes = %q\n  pod_cidr ", version), 1), 0o600)
	}
	if err != nil {
		tb.Fatal(err)
	}
	must(tb, measured(tb, f.Command(drover, append([]string{"artifacts", "lock"}, flags...)...), ""), 0)
}

const earlierContainerd = "containerd { version = \"2.2.9\" }\n"

// earlier returns a cluster of Kubernetes 1.36 and containerd 2.2.
func earlier(tb testing.TB, conf fleettest.Config) *fleettest.Fleet {
	tb.Helper()
	f := fleettest.New(tb, drover, conf)
	declare(tb, f, "1.36.7", earlierContainerd)
	must(tb, measured(tb, f.Command(drover, "apply", "--auto-approve"), ""), 0)
	f.Forget()
	return f
}

// onStart calls do before each start of a unit, with the unit's program and its version.
func onStart(f *fleettest.Fleet, do func(h *fleettest.Host, s *hosttest.State, program, version string)) {
	for _, h := range f.Hosts {
		h.Machine.Precede("# drover start", func(s *hosttest.State, c hosttest.Call) {
			program := startedProgram(c)
			do(h, s, program, s.Files["/opt/drover/"+program+"/current"].Target)
		})
	}
}

// hasGate reports whether the API server or the kubelet of a host is configured with newGate.
func hasGate(s hosttest.State, program string) bool {
	path := map[string]string{"kubelet": manifests.KubeletConfigPath, "kube-apiserver": manifests.UnitDir + "/" + manifests.APIServerUnit}[program]
	return strings.Contains(s.Files[path].Content, newGate)
}

// watchRules fails the test if a program starts with the gate of another version, if one is newer than an API server, or
// if a kubelet changes its minor version on a node that takes pods.
func watchRules(t *testing.T, f *fleettest.Fleet) {
	var mu sync.Mutex
	running := map[[2]string]string{}
	for _, h := range f.Hosts {
		for link, version := range links(h) {
			if program, ok := strings.CutSuffix(link, "/current"); ok && strings.HasPrefix(program, "kube") {
				running[[2]string{h.Name, program}] = version
			}
		}
	}
	onStart(f, func(h *fleettest.Host, s *hosttest.State, program, version string) {
		mu.Lock()
		defer mu.Unlock()
		key := [2]string{h.Name, program}
		was, ours := running[key]
		if !ours {
			return
		}
		if running[key] = version; (program == "kubelet" || program == "kube-apiserver") && hasGate(*s, program) != (version == "1.37.2") {
			t.Errorf("%s %s starts on %s with the settings of the other version", program, version, h.Name)
		}
		if program == "kubelet" && was != version && f.Nodes()[h.Name] != "cordoned" {
			t.Errorf("the kubelet of %s becomes %s while the node takes pods", h.Name, version)
		}
		for server, oldest := range running {
			for other, version := range running {
				if server[1] == "kube-apiserver" && other[1] != server[1] && version > oldest {
					t.Errorf("%v is %s, and %v is %s", other, version, server, oldest)
				}
			}
		}
	})
}

func kubelets(f *fleettest.Fleet) (all []string) {
	for _, h := range f.Hosts {
		all = append(all, links(h)["kubelet/current"])
	}
	return slices.Compact(all)
}

func cordoned(f *fleettest.Fleet) []string {
	nodes := f.Nodes()
	maps.DeleteFunc(nodes, func(_, state string) bool { return state == "" })
	return slices.Sorted(maps.Keys(nodes))
}

// A minor version comes and goes again. Pods are moved first, and a node that the operator has cordoned stays so.
func TestMinorUpgradeAndBack(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 3})
	f.Run(fleettest.Pod{Namespace: "web", Name: "web-a", Node: "kube-node-1", Set: "web"})
	said(t, f, 0, "node", "cordon", "kube-node-3")
	says(t, said(t, f, 65, "upgrade", "--back"), "know of no upgrade")
	declare(t, f, "1.37.2", withGate(newGate))
	watchRules(t, f)
	says(t, said(t, f, 0, "apply", "--auto-approve"), "an upgrade waits: kubernetes 1.36.7 → 1.37.2", "nothing to do")

	says(t, said(t, f, 0, "upgrade", "--auto-approve", "--max-unavailable=50%"), "the way back: ", "drained and upgraded in 3 waves of at most 2; kube-node-1 is the first")
	if got := kubelets(f); !slices.Equal(got, []string{"1.37.2"}) || !slices.Equal(cordoned(f), []string{"kube-node-3"}) || f.Pods()["web/web-a"] != "" {
		t.Errorf("the kubelets are %v, the nodes %v, the pods %v", got, f.Nodes(), f.Pods())
	}
	inSync(t, f)

	says(t, said(t, f, 0, "upgrade", "--back", "--auto-approve"), "nothing is restored", "kube-master-1:/var/lib/drover/etcd-snapshots/before-upgrade/etcd-", "drover etcd recover --from")
	if has := links(f.Host("kube-master-1")); has["kube-apiserver/current"] != "1.36.7" || !slices.Equal(kubelets(f), []string{"1.36.7"}) {
		t.Errorf("after --back: %v, %v", has, kubelets(f))
	}
	says(t, said(t, f, 0, "upgrade", "--back", "--auto-approve"), "nothing to do")
	says(t, told(t, f, 0, "check"), "an upgrade waits: ")
}

// The trial names a line with its place, and nothing is restarted: also not for the upgrades that come first.
func TestTrialStopsAnUpgrade(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 1})
	declare(t, f, "1.36.7", withGate(fleettest.GoneGate))
	apply(t, f)
	declare(t, f, "1.37.2", withGate(fleettest.GoneGate)+laterMinors)
	order := restarts(f)
	for _, flag := range []string{"--trial", "--all"} {
		says(t, said(t, f, 1, "upgrade", "--auto-approve", flag), "inventory.hcl:", `kubelet 1.37.2 has no feature gate "SidecarContainers"`, "fix: remove it", "nothing was stopped")
	}
	declare(t, f, "1.37.2", "")
	says(t, said(t, f, 0, "upgrade", "--trial"), "take all settings")
	if len(order()) > 0 {
		t.Errorf("it restarted %q", order())
	}
}

// A canary that does not run gets its former program and settings back, and stays cordoned. Meanwhile apply repairs each
// host on its own version, and a new node gets that of the API servers.
func TestPausedMinorUpgrade(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 2})
	declare(t, f, "1.37.2", withGate(newGate))
	f.BrokenRelease = "kubelet 1.37.2"
	says(t, said(t, f, 1, "upgrade", "--auto-approve"), "it runs kubelet 1.36.7 again")
	if canary := f.Host("kube-node-1"); hasGate(canary.Machine.State(), "kubelet") || !slices.Equal(cordoned(f), []string{"kube-node-1"}) {
		t.Errorf("the canary has the new gate, or the nodes are %v", f.Nodes())
	}
	f.BrokenRelease = ""
	watchRules(t, f)
	f.StopKubelet("kube-node-2")
	f.ResumeHeartbeats("kube-node-2")
	f.Add(1)
	declare(t, f, "1.37.2", withGate(newGate))
	says(t, said(t, f, 0, "apply", "--auto-approve"), "an upgrade is paused: kubernetes 1.36.7 → 1.37.2", "has left these nodes cordoned: kube-node-1")
	if got := kubelets(f); !slices.Equal(got, []string{"1.36.7", "1.37.2"}) {
		t.Errorf("the kubelets are %v", got)
	}
	says(t, told(t, f, 0, "check"), "an upgrade is paused")
	said(t, f, 0, "node", "cordon", "kube-node-1")
	said(t, f, 0, "upgrade", "--auto-approve")
	if inSync(t, f); !slices.Equal(cordoned(f), []string{"kube-node-1"}) {
		t.Errorf("the operator has cordoned the canary since: %v", f.Nodes())
	}
}

// A flag that only the earlier version has stays in use until the upgrade, and never reaches the later one.
func TestRetiredFlag(t *testing.T) {
	t.Parallel()
	const retired = "kubelet { extra_args = { containerd = \"/run/x\" } }\n"
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 1})
	declare(t, f, "1.37.2", retired)
	says(t, said(t, f, 2, "plan"), `no longer has the flag "containerd"; before the upgrade to it, remove it`, "--containerd=")
	declare(t, f, "1.37.2", "")
	said(t, f, 0, "upgrade", "--auto-approve", "--no-drain")
	declare(t, f, "1.37.2", retired+laterMinors)
	for _, command := range []string{"apply", "upgrade"} {
		says(t, said(t, f, 65, command, "--auto-approve"), `no longer has the flag "containerd"`)
	}
}

// Links that runs have left which were killed, or whose rollback came too late, do not keep the next one from its end.
func TestUpgradeAfterOddLinks(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 1})
	link := func(h *fleettest.Host, name, version string) {
		h.Machine.Edit(func(s *hosttest.State) {
			l := s.Files["/opt/drover/kubelet/current"]
			l.Target = version
			s.Files["/opt/drover/"+name] = l
		})
	}
	// etcd 3.6 does not start with data that 3.7 has changed.
	declare(t, f, "1.36.7", "etcd { version = \"3.7.4\" }\n")
	said(t, f, 0, "upgrade", "--auto-approve")
	master := f.Host("kube-master-1")
	link(master, "etcd/current", "3.6.16")
	says(t, said(t, f, 1, "apply", "--auto-approve"), `version "3.7.0" is not supported`)
	said(t, f, 0, "upgrade", "--auto-approve")

	// The canary's kubelet was switched forth and back, and not restarted in between.
	declare(t, f, "1.37.2", "")
	f.BrokenRelease = "kubelet 1.37.2"
	said(t, f, 1, "upgrade", "--auto-approve")
	link(f.Host("kube-node-1"), "kubelet/previous", "1.36.7")
	said(t, f, 0, "upgrade", "--auto-approve", "--back")
	if has := links(master)["kube-apiserver/current"]; has != "1.36.7" || len(cordoned(f)) > 0 {
		t.Errorf("the API server is %s, and the nodes are %v", has, f.Nodes())
	}
}

// What is known to stop a drain stops the upgrade before it begins.
func TestUpgradeThatCannotDrain(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 1})
	declare(t, f, "1.37.2", "")
	f.Run(fleettest.Pod{Namespace: "web", Name: "web-a", Node: "kube-node-1", Set: "web", CPU: "3"}, fleettest.Pod{Namespace: "web", Name: "bare", Node: "kube-node-1"})
	f.Budget("web", "all", "web", 0)
	order := restarts(f)
	if says(t, said(t, f, 1, "upgrade", "--auto-approve"), "--disable-eviction", "--force", "--without-room"); len(order()) > 0 {
		t.Errorf("it restarted %q", order())
	}
	if said(t, f, 0, "upgrade", "--auto-approve", "--no-drain"); len(f.Pods()) != 2 {
		t.Error(f.Pods())
	}
}

const laterMinors = "etcd { version = \"3.7.4\" }\ncontainerd { version = \"2.3.8\" }\n"

// Each minor version is an upgrade of its own, and --all makes one after the other. etcd goes back by a downgrade.
func TestSeveralMinorUpgrades(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 3, Nodes: 1})
	has := func(want string) {
		t.Helper()
		if l := links(f.Host("kube-master-3")); fmt.Sprint(l["etcd/current"], " ", l["containerd/current"], " ", l["kubelet/current"]) != want {
			t.Fatalf("want %s: %v", want, l)
		}
	}
	declare(t, f, "1.38.0", laterMinors, "--via=1.37.2")
	says(t, said(t, f, 65, "upgrade", "--auto-approve"), "1.38.0 is not the next after 1.36.7", "--via")
	declare(t, f, "1.37.2", laterMinors)
	says(t, said(t, f, 0, "upgrade", "--auto-approve"), "left to the next run, or to --all: containerd 2.2.9 → 2.3.8, kubernetes ")
	has("3.7.4 2.2.9 1.36.7")
	says(t, said(t, f, 65, "upgrade", "--back", "--auto-approve"), "has changed nothing yet")
	declare(t, f, "1.36.7", "etcd { version = \"3.6.16\" }\n")
	says(t, said(t, f, 0, "upgrade", "--back", "--auto-approve"), "snapshot:etcd-3.6")
	has("3.6.16 2.2.9 1.36.7")
	declare(t, f, "1.38.0", laterMinors)
	says(t, said(t, f, 2, "upgrade", "--auto-approve", "--via=1.37.2", "--detailed-exitcode"), "not tested with kubernetes 1.38")
	has("3.7.4 2.3.8 1.38.0")
	inSync(t, f)
}

// Killed before or after any write to a host or the API, the same command ends an upgrade as if undisturbed, also with
// an apply in between. All writes in the soak, else one of one scene.
func TestMinorUpgradeKilled(t *testing.T) {
	t.Parallel()
	type variant struct {
		name, version, settings string
		masters                 int
		back                    bool
	}
	variants := []variant{
		{"kubernetes", "1.37.2", withGate(newGate), 1, false}, {"kubernetes-back", "1.37.2", withGate(newGate), 1, true},
		{"etcd-and-containerd", "1.36.7", laterMinors, 1, false}, {"etcd-back", "1.36.7", "etcd { version = \"3.7.4\" }\n", 3, true},
	}
	soak, seed := tiertest.IsSoak(), tiertest.Seed(t)
	if !soak {
		variants = variants[seed%uint64(len(variants)):][:1]
	}
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			var runs atomic.Int64
			s := scene{masters: v.masters, nodes: 1, command: []string{"upgrade", "--all"}, before: func(t *testing.T, f *fleettest.Fleet) {
				declare(t, f, "1.36.7", earlierContainerd)
				apply(t, f)
				if declare(t, f, v.version, v.settings); v.back {
					said(t, f, 0, "upgrade", "--auto-approve")
				}
			}, ended: func(t *testing.T, f *fleettest.Fleet) bool {
				if runs.Add(1)%2 == 1 {
					apply(t, f)
				}
				return false
			}}
			if v.back {
				s.command = append(s.command, "--back")
			}
			th := newTheatre(t, s)
			said(t, th.Fleet, 0, th.args()...)
			end := th.End()
			kills := slices.DeleteFunc(strikes(th.Fleet), func(s strike) bool {
				return s.effect.name != "kill" || s.host != cluster && !writes(th.Hosts[s.host].Machine.Ops()[s.n-1])
			})
			shuffle(t, kills, seed)
			if !soak {
				kills = kills[:1]
			}
			play(t, []theatre{th}, kills, end)
		})
	}
}

// writes reports whether an operation on a host changes more than the lock's files.
func writes(op hosttest.Op) bool {
	return strings.Contains(op.Line, "drover-write-files") || strings.Contains(op.Line, "drover-etcd-snapshot") || strings.Contains(op.Line, "drover-fact") ||
		strings.HasPrefix(op.Line, "rm ") || slices.Contains([]string{"artifact", "switch", "switch back", "start"}, op.Header().Name)
}

// BenchmarkUpgradeWaves upgrades nodes whose kubelets take 20 to 60 seconds to start, in waves of 50. The time of the
// whole command is compared with the sum of each wave's slowest node.
func BenchmarkUpgradeWaves(b *testing.B) {
	const wave = 50
	for range b.N {
		f := earlier(b, fleettest.Config{Masters: 1, Nodes: size(1000), Latency: latency})
		declare(b, f, "1.37.2", "")
		r, takes := rand.New(rand.NewPCG(1, 1)), map[string]time.Duration{}
		var all []time.Duration
		for _, h := range slices.Concat(f.Hosts[1:], f.Hosts[:1]) { // as they are upgraded
			if !h.Master {
				takes[h.Name] = 20*time.Second + time.Duration(r.Int64N(int64(40*time.Second)))
			}
			all = append(all, takes[h.Name])
		}
		least := all[0]
		for hosts := range slices.Chunk(all[1:], wave) {
			least += slices.Max(hosts)
		}
		onStart(f, func(h *fleettest.Host, _ *hosttest.State, program, _ string) {
			if program == "kubelet" {
				time.Sleep(takes[h.Name])
			}
		})
		c := f.Command(drover, "upgrade", "--auto-approve", "--log-format=json", fmt.Sprint("--max-unavailable=", wave))
		out, err := c.StderrPipe()
		if err != nil {
			b.Fatal(err)
		}
		began := time.Now()
		if err := c.Start(); err != nil {
			b.Fatal(err)
		}
		var first, last time.Time
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			var e struct{ Kind, ID string }
			switch _ = json.Unmarshal(lines.Bytes(), &e); { // other lines do not matter
			case e.Kind == "failed":
				b.Error(lines.Text())
			case first.IsZero() && strings.HasPrefix(e.ID, "cluster/cordon:"):
				first = time.Now()
			case strings.HasPrefix(e.ID, "cluster/ready:wave-"):
				last = time.Now()
			}
		}
		if err := c.Wait(); err != nil || !slices.Equal(kubelets(f), []string{"1.37.2"}) {
			b.Fatalf("%v: the kubelets are %v", err, kubelets(f))
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(least.Seconds(), "s-slowest")
		b.ReportMetric(last.Sub(first).Seconds(), "s-waves")
		b.ReportMetric(time.Since(began).Seconds()/least.Seconds(), "x-slowest")
	}
}

package simtest

import (
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

const (
	sealPath       = "/etc/kubernetes/pki/bundle.drover"
	kubeletClient  = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	membershipNote = "/var/lib/drover/cluster.drover"
)

// stagesOn returns the numbers and stages of the rotations that the masters record, without repetitions.
func stagesOn(f *fleettest.Fleet) string {
	var all []string
	for _, h := range f.Hosts {
		seal := h.Machine.State().Files[sealPath].Content
		if h.Master && !strings.HasPrefix(seal, "sha256:") {
			all = append(all, "unsealed")
		}
		for _, m := range regexp.MustCompile(`rotation \S+ (\d+ \w+)`).FindAllStringSubmatch(seal, -1) {
			all = append(all, m[1])
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ")
}

// A rotation is killed before and after each write to a host or the API. Every second time an apply comes next, as
// Puppet's would. Then the same command ends it. Outside the soak it is one write of one rotation, on one master.
func TestRotationKilled(t *testing.T) {
	t.Parallel()
	kinds, masters, soak := []string{"encryption", "service-account", "ca"}, 3, tiertest.IsSoak()
	seed := tiertest.Seed(t)
	if !soak {
		kinds, masters = kinds[seed%3:][:1], 1
	}
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			var runs atomic.Int64
			th := newTheatre(t, scene{masters: masters, nodes: 1, command: []string{"certs", "rotate", kind, "--now"}, before: apply,
				ended: func(t *testing.T, f *fleettest.Fleet) bool {
					if runs.Add(1)%2 == 1 {
						apply(t, f)
					}
					return stagesOn(f) == "1 done"
				}})
			says(t, said(t, th.Fleet, 0, th.args()...), "has ended")
			end := th.End()
			kills := slices.DeleteFunc(strikes(th.Fleet), func(s strike) bool {
				if s.effect.name != "kill" || s.host == cluster {
					return s.effect.name != "kill"
				}
				op := th.Hosts[s.host].Machine.Ops()[s.n-1]
				return !strings.Contains(op.Line, "drover-write-files") && !strings.Contains(op.Line, "drover-relink") && op.Header().Name != "start"
			})
			shuffle(t, kills, seed)
			t.Logf("%d ways to be killed", len(kills))
			if !soak {
				kills = kills[:1]
			}
			var tried, struck atomic.Int64
			for _, one := range kills {
				t.Run(one.name(), func(t *testing.T) {
					tried.Add(1)
					th.disturb(t, one, end, &struck)
					if got := stagesOn(th.Fleet); got != "1 done" {
						t.Errorf("the masters record: %s", got)
					}
				})
			}
			if missed := tried.Load() - struck.Load(); missed > max(1, tried.Load()/10) {
				t.Errorf("%d of %d kills did not come about", missed, tried.Load())
			}
		})
	}
}

// While a rotation waits, hosts join and apply changes nothing. It goes on only with all hosts, and drops the old CA only
// when no kubelet has a certificate of it.
func TestRotationOfCAsLastsForDays(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	node := f.Host("kube-node-1").Machine
	first := node.State().Files
	rotate := func(exit int, flags ...string) string {
		t.Helper()
		return said(t, f, exit, append([]string{"certs", "rotate", "ca", "--auto-approve"}, flags...)...)
	}
	stays := func(stage string) {
		t.Helper()
		if got := stagesOn(f); got != stage {
			t.Fatalf("the masters record %q, not %q", got, stage)
		}
	}
	says(t, rotate(2, "--dry-run"), "the old key stays until about")
	stays("")
	said(t, f, 0, "kubeconfig", "-", "--user=alice", "--for=720h")
	out := rotate(0)
	if m := regexp.MustCompile(`waits until (.*? UTC).*valid unless revoked: alice until (.*? UTC)`).FindStringSubmatch(out); m == nil || m[1] != m[2] {
		t.Errorf("it is to wait for alice's kubeconfig:\n%s", out)
	}
	said(t, f, 0, "kubeconfig", "-", "--user=bob", "--for=720h") // by the new CA
	said(t, f, 0, "kubeconfig", "revoke", "alice")
	saysNot(t, rotate(0), "valid unless revoked")
	f.Add(1)
	f.Settings = twoMasters
	f.AddMasters(1)
	apply(t, f)
	says(t, said(t, f, 0, "check"), `in the stage "waiting"`)
	stays("1 waiting")

	f.Run(fleettest.Pod{Namespace: "web", Name: "old", Node: "kube-node-1", Set: "web", Token: true})
	says(t, rotate(1, "--now", "--skip-pods"), "the old key stays, because pods have to be restarted first: 1 (web/old)")
	f.Clear()

	f.PowerOff("kube-master-2")
	says(t, rotate(1, "--now"), "no key is rotated while the master kube-master-2 cannot be reached")
	f.PowerOn("kube-master-2")
	f.PowerOff("kube-node-2")
	says(t, rotate(1, "--now"), "kube-node-2", "--skip-unreachable")
	stays("1 waiting")

	node.Inject(hosttest.Fault{Match: "drover-relink", Do: hosttest.Fail})
	rotate(1, "--now", "--skip-unreachable")
	stays("1 active")
	said(t, f, 69, "apply", "--auto-approve")
	joined := first[kubeletClient].Target
	node.Edit(func(s *hosttest.State) { s.Files[joined] = first[joined] })
	says(t, rotate(1, "--skip-unreachable"), "the old CA stays, because "+kubeletClient+" on kube-node-1")
	stays("1 active")
	node.Edit(func(s *hosttest.State) { delete(s.Files, "/var/lib/kubelet/pki/issuer.drover") })
	says(t, rotate(0, "--skip-unreachable"), "has ended")

	f.PowerOn("kube-node-2")
	says(t, said(t, f, 0, "apply", "--auto-approve"), "kube-node-2/kubelet:certificates")
	saysNot(t, said(t, f, 0, "check"), "rotation")
	if now := node.State().Files[membershipNote].Content; now != first[membershipNote].Content {
		t.Errorf("the node's membership has changed:\n%s", now)
	}
}

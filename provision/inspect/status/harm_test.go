package status

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/observed"
)

var command = regexp.MustCompile("`(drover|kubectl|journalctl|sudo) [^`]+`")

// checked returns the problems of s in their order, without their fixes. Each must have a harm, and a fix: its own, or
// one that names a command.
func checked(t *testing.T, s Status) (texts []string) {
	t.Helper()
	ps := s.findProblems()
	for _, p := range ps {
		if p.harm < harmCause || p.harm > harmDrift || !command.MatchString(p.fix) && !diag.HasFix(p.text) {
			t.Errorf("no harm or no fix: %+v", p)
		}
	}
	for _, line := range ps.lines() {
		lines := strings.Split(line, "\n"+effectLabel)
		text, _, _ := strings.Cut(lines[0], string(diag.FixInline))
		texts = append(texts, strings.Join(append([]string{text}, lines[1:]...), "\n"+effectLabel))
	}
	return texts
}

// withMasters returns a cluster of a node and the masters m1, m2, … in these states: "up", "alone" (it has no leader),
// "stopped" (its etcd), "off", "wiped", or "no-ssh" (its etcd works).
func withMasters(states ...string) Status {
	s := Status{Standing: "existing", Hosts: []HostStatus{{Name: "n", Role: inventory.RoleNode, Node: NodeStatus{Ready: true}}}}
	votes := 0
	for i, state := range states {
		h := HostStatus{Name: "m" + string(rune('1'+i)), Role: inventory.RoleMaster, Node: NodeStatus{Ready: true}}
		switch state {
		case "off", "no-ssh":
			h.Unreachable = "timeout"
		case "wiped":
			h.Components = []Component{{Name: "etcd", Unit: "etcd.service", State: "absent"}}
		}
		if state == "up" || state == "no-ssh" {
			votes++
		}
		s.Hosts = append(s.Hosts, h)
		s.Etcd.Members = append(s.Etcd.Members, EtcdMember{Name: h.Name, silent: slices.Contains([]string{"stopped", "off", "wiped"}, state)})
	}
	s.Etcd.noQuorum = votes <= len(states)/2
	s.API.OK = !s.Etcd.noQuorum
	if !slices.ContainsFunc(s.Etcd.Members, func(m EtcdMember) bool { return !m.silent }) {
		s.Etcd.Members, s.Etcd.noQuorum = nil, false
	}
	return s
}

// A recovery is named only where too few masters are left, only for those that are gone, and after bringing them back.
func TestFixOfEtcd(t *testing.T) {
	for states, want := range map[string]string{
		"alone off wiped":             "^etcd has lost its quorum.*bring back m2, m3 first.*recover --lost m2 m3`",
		"stopped off off":             "^etcd answers on no master.*start etcd on m1[^`]*`sudo[^`]*`; bring back m2, m3 first.*recover --lost m2 m3`.*m3 --from FILE --identity KEY --survivor m1`",
		"alone stopped off off off":   "start etcd on m2.*recover --lost m3 m4 m5`",
		"off wiped off":               "^no master is left: m1, m2, m3.*bring a master back first.*recover --from FILE --identity KEY`",
		"alone stopped off":           "^etcd has lost its quorum.*start etcd on m2.*bring back m3",
		"stopped":                     "^etcd answers on no master.*start etcd on m1",
		"alone alone alone":           "^etcd has lost its quorum.*TCP 2380",
		"up no-ssh off":               "^etcd: .*bring back m3;.*`drover node replace m3`",
		"up up stopped":               "^etcd: .*start etcd on m3",
		"alone alone stopped off off": "^etcd has lost its quorum.*start etcd on m3",
	} {
		s := withMasters(strings.Fields(states)...)
		checked(t, s)
		all := s.findProblems().lines()
		if !regexp.MustCompile(want).MatchString(all[0]) || strings.Contains(strings.Join(all, ""), "etcd recover") != strings.Contains(want, "recover") {
			t.Errorf("%s: want %s first:\n%s", states, want, strings.Join(all, "\n"))
		}
	}
}

func TestWorstFirst(t *testing.T) {
	s := withMasters("up", "up", "stopped")
	s.Strangers, s.Refusals = []string{"old"}, []Refusal{{Text: "refused"}}
	s.Hosts[0].Node = NodeStatus{Why: "is not Ready"}
	s.BGP.Mesh = []MeshStatus{{Host: "m1", Down: []string{"m2: Idle"}}}
	s.running = (&Observation{Source: observed.Source{Now: time.Now}, Result: assess.Result{
		Cluster: &inventory.Cluster{}, State: &observed.State{},
		Faults: []string{"no snapshot", "a drop-in", "no address"}, Risks: []string{"no snapshot"}, Outages: []string{"no address"},
	}}).runningProblems()
	want := []string{"refused", "etcd: ", "a drop-in", "no address", "n: the node", "m1: sessions", "no snapshot", "old: "}
	if got := checked(t, s); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q", got)
	}
	s.Etcd.alarmed = true
	if got := checked(t, s); !strings.HasPrefix(got[0], "etcd: ") {
		t.Errorf("with an alarm: %q", got)
	}
}

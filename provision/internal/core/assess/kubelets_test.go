package assess

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	certsv1 "k8s.io/api/certificates/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// healthy returns an assessor of a cluster in which all is well: the master m1 and the nodes n1 and n2.
func healthy() *assessor {
	c := &inventory.Cluster{}
	s := &observed.State{Result: identity.Result{Phase: identity.Existing}, Probes: map[string]probe.Snapshot{}}
	s.API.Kubelets.Recorded = map[string]string{}
	var hosts []inventory.Host
	for i, name := range []string{"m1", "n1", "n2"} {
		hosts = append(hosts, inventory.Host{Name: name, Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)})})
		s.API.Nodes = append(s.API.Nodes, kube.NodeState{Name: name})
		s.API.Kubelets.Recorded[name] = hosts[i].Address.String()
		s.Probes[name] = probe.Snapshot{Files: map[string]probe.File{}, Units: map[string]probe.Unit{manifests.ControllerUnit: {Active: "active"}}}
	}
	c.KubeMasters, c.KubeNodes = hosts[:1], hosts[1:]
	return &assessor{Result: Result{Cluster: c, State: s}}
}

func writtenAt(t time.Time) probe.File { return probe.File{Stamp: fmt.Sprintf("9.%d.0.7", t.Unix())} }

// wantFaults requires one fault for each of want, which contains it and fits on a line of `drover check`.
func wantFaults(t *testing.T, name string, a *assessor, want ...string) {
	t.Helper()
	ok := len(a.Faults) == len(want)
	for i := 0; ok && i < len(want); i++ {
		ok = strings.Contains(a.Faults[i], want[i]) && strings.Contains(a.Faults[i], "; fix: ") && len(a.Faults[i]) <= 240
	}
	if !ok {
		t.Errorf("%s: %q, want %q", name, a.Faults, want)
	}
}

func TestKubeletsThatWait(t *testing.T) {
	now := time.Unix(1e9, 0)
	waits := func(node string, first, newest time.Duration, verdict certsv1.RequestConditionType) kube.Waiting {
		w := kube.Waiting{Node: node, Serving: true, Requests: 2, Since: now.Add(-first)}
		w.Newest.CreationTimestamp, w.Newest.Spec.Username = metav1.NewTime(now.Add(-newest)), "system:node:"+node
		w.Newest.Status.Conditions = []certsv1.CertificateSigningRequestCondition{{Type: verdict}}
		return w
	}
	overdue, young := waits("n1", time.Hour, time.Minute, ""), waits("n1", time.Minute, time.Minute, "")
	client := overdue
	client.Serving = false
	fails := func(failure kube.LogsFailure) func(*observed.State) {
		return func(s *observed.State) {
			s.API.Kubelets.Logs = []observed.Logs{{Master: "m1", Node: inventory.Host{Name: "n1"}, Failure: failure}, {Node: inventory.Host{Name: "n2"}}}
		}
	}
	type list = []kube.Waiting
	for name, c := range map[string]struct {
		waiting list
		change  func(*observed.State)
		want    []string
	}{
		"all is well":      {change: fails("")},
		"within the grace": {waiting: list{young, waits("n2", time.Minute, 0, certsv1.CertificateApproved)}},
		"abandoned":        {waiting: list{waits("n1", time.Hour, time.Hour, "")}},
		"the Node is gone": {list{overdue}, func(s *observed.State) { s.API.Nodes = s.API.Nodes[:1] }, nil},
		"given by apply":   {list{overdue}, func(s *observed.State) { s.Probes["n1"].Files[kubeletServerCert] = writtenAt(now) }, nil},
		"no controller": {list{overdue, waits("n2", time.Hour, 0, "")}, func(s *observed.State) { clear(s.Probes["m1"].Units) },
			[]string{"n1, n2: the kubelet gets no serving certificate (4 requests): pending, as drover's controller runs on no master"}},
		"not recorded": {list{overdue}, func(s *observed.State) { s.API.Kubelets.Recorded = nil }, []string{"is not recorded"}},
		"two causes":   {list{overdue, client}, nil, []string{"controller does not decide", "no client certificate"}},
		"not signed":   {list{waits("n1", time.Hour, 0, certsv1.CertificateApproved)}, nil, []string{"does not sign"}},
		"refused":      {list{waits("n1", 0, 0, certsv1.CertificateDenied), waits("n2", 0, 0, certsv1.CertificateFailed)}, nil, []string{"denied", "signing failed"}},

		"a closed port":         {list{young}, fails(kube.KubeletUnreached), []string{"n1: kubectl logs and exec fail: the API server on m1 gets no answer from the kubelet; fix: open TCP 10250"}},
		"no certificate":        {nil, fails(kube.KubeletNoCertificate), []string{"is missing or has expired; fix: there, `sudo rm -f /var/lib/kubelet/pki/kubelet-server-current.pem"}},
		"it has just asked":     {list{young}, fails(kube.KubeletNoCertificate), nil},
		"it has asked long ago": {list{overdue}, fails(kube.KubeletExpired), []string{"pending", "fix: that of its certificate request"}},
		"no right":              {nil, fails(kube.KubeletForbidden), []string{"drover:kubelet-api-admin"}},
		"not Ready":             {nil, func(s *observed.State) { fails(kube.KubeletUnreached)(s); s.API.Nodes[1].Trouble = "is not Ready" }, nil},
	} {
		a := healthy()
		if a.State.API.Kubelets.Waiting = c.waiting; c.change != nil {
			c.change(a.State)
		}
		a.findHealthFaults(now)
		wantFaults(t, name, a, c.want...)
	}
	a := healthy()
	a.State.API.Kubelets.Err = errors.New("timeout")
	if a.findHealthFaults(now); len(a.Unseen) != 1 {
		t.Errorf("requests that could not be read: %q", a.Unseen)
	}
}

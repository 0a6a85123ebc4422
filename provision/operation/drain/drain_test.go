package drain

import (
	"errors"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/operation"
)

// Each operation proposes changes of the nodes named alone, and refuses a name that is no node's.
func TestPlan(t *testing.T) {
	alone := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "x", Name: "alone"}, Spec: corev1.PodSpec{NodeName: "n1"}}
	state := &observed.State{API: observed.API{Nodes: []kube.NodeState{{Name: "n1"}, {Name: "n2"}}}}
	listed := func(d Drain) draining {
		return draining{Drain: d, pods: observed.Pods{Load: kube.Load{Pods: []corev1.Pod{alone}}}}
	}
	unread := draining{Drain: Drain{Nodes: []string{"n1"}}, pods: observed.Pods{Err: errors.New("no pods were read")}}
	forced := removal.Drain{Drain: kube.Drain{Force: true}}
	for name, test := range map[string]struct {
		planner  operation.Planner
		want     []string // IDs
		override string   // the flag that permits the only problem
		refused  string
	}{
		"drain":            {listed(Drain{Nodes: []string{"n2"}}), []string{"cordon:n2", "drain:n2"}, "", ""},
		"drain two":        {listed(Drain{[]string{"n2", "n1"}, forced}), []string{"cordon:n2", "drain:n2", "cordon:n1", "drain:n1"}, "", ""},
		"a pod is lost":    {listed(Drain{Nodes: []string{"n1"}}), []string{"cordon:n1", "drain:n1"}, "--force", ""},
		"pods unknown":     {unread, nil, "", "no pods were read"},
		"cordon":           {Cordon{[]string{"n1"}}, []string{"cordon:n1"}, "", ""},
		"uncordon":         {Uncordon{[]string{"n1"}}, []string{"cordon:n1", "include:n1"}, "", ""},
		"drain no node":    {listed(Drain{Nodes: []string{"n1", "n9"}}), nil, "", `no node "n9": it has n1, n2`},
		"cordon no node":   {Cordon{[]string{"n9"}}, nil, "", `no node "n9"`},
		"uncordon no node": {Uncordon{[]string{"n9"}}, nil, "", `no node "n9"`},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := test.planner.Plan(operation.Input{Cluster: &inventory.Cluster{}, Observed: state})
			if test.refused != "" {
				if err == nil || !strings.Contains(err.Error(), test.refused) {
					t.Errorf("%v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var ids []string
			for _, item := range p.Wanted.Items {
				ids = append(ids, item.ID.What())
			}
			var override string
			for _, problem := range p.Problems {
				override += problem.Override
			}
			if !slices.Equal(ids, test.want) || override != test.override {
				t.Errorf("%v, and problems that %q permits", ids, override)
			}
		})
	}
}

func TestMembersAreDrainedOnlyWithServices(t *testing.T) {
	state := &observed.State{API: observed.API{Nodes: []kube.NodeState{{Name: "n1"}}}}
	for services, want := range map[*inventory.Services]string{nil: "", {}: "drained"} {
		c := &inventory.Cluster{BigIPs: []inventory.BigIP{{Name: "f5-a", Services: services}}}
		p, err := draining{Drain: Drain{Nodes: []string{"n1"}}}.Plan(operation.Input{Cluster: c, Observed: state})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Wanted.Items[1].Want["BIG-IP members"]; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Only a Service whose ready pods are all evicted is named.
func TestLastPodsOfAService(t *testing.T) {
	d := draining{Drain: Drain{Nodes: []string{"n1"}}, services: lbservices.Found{Pods: map[types.NamespacedName][]string{}}}
	for name, node := range map[string]string{"a": "n1", "b": "n2"} {
		d.pods.Load.Pods = append(d.pods.Load.Pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "x", Name: name}, Spec: corev1.PodSpec{NodeName: node}})
	}
	for name, pods := range map[string][]string{"alone": {"a"}, "both": {"a", "b"}, "elsewhere": {"b"}, "empty": nil} {
		d.services.Services = append(d.services.Services, lbservices.Service{Key: ltm.Key{Namespace: "x", Name: name}})
		d.services.Pods[types.NamespacedName{Namespace: "x", Name: name}] = pods
	}
	if got := d.lastPods(); len(got) != 1 || !strings.Contains(got[0], "n1 has the last ready pods of the Service x/alone") {
		t.Errorf("got %q", got)
	}
}

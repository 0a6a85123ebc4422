package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// testPodsByNode returns the nodes that have a test pod (see verifyNode), from a run that is in progress or was
// interrupted.
func testPodsByNode(ctx context.Context, access *cluster.Client) (map[string]bool, error) {
	return cluster.Query(ctx, access, "proofs", func(ctx context.Context, api *kube.Client) (map[string]bool, error) {
		pods, err := api.Owned(ctx, schema.GroupKind{Kind: "Pod"})
		on := map[string]bool{}
		for _, pod := range pods {
			if node, ok := strings.CutPrefix(pod.Name, testPodPrefix); ok && pod.Namespace == testPodNamespace {
				on[node] = true
			}
		}
		return on, err
	})
}

// The name of a test pod is testPodPrefix and the name of its node.
const (
	testPodPrefix    = "drover-proof-"
	testPodNamespace = "kube-system"
)

func verifyNodeID(h inventory.Host) plan.ID { return plan.NewID(plan.ClusterHost, "block", h.Name) }

// verifyNode returns the step that tests a new node's pod network before other pods run there. The step creates
// a test pod, waits until the pod has an address and responds, and deletes it. It also deletes a test pod left
// by an interrupted run. In an existing cluster, the node must also forward requests to pods on other hosts.
//
// The pod makes Calico assign the node a block of pod addresses, without which the node would announce no
// routes. An existing block does not prove that the node works, because blocks remain after a failed test.
func (b *builder) verifyNode(h inventory.Host, forwarding forwardingTest, needs []plan.ID) resource.Step {
	var proven bool                 // true once this run has verified it
	_, replaced := b.Former[h.Name] // a new machine takes over the name of a previous one
	return resource.Step{
		ID: verifyNodeID(h), Needs: needs, Want: plan.State{"block": "there"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			if (replaced || slices.Contains(b.Reinstalled, h.Name)) && !proven {
				return nil, nil // an existing block belongs to the previous machine
			}
			blocks, err := seen.Cluster.Blocks(ctx)
			if err != nil || len(blocks.Announced(h.Name)) == 0 {
				return nil, err
			}
			left, err := testPodsByNode(ctx, seen.Cluster)
			if err != nil {
				return nil, err
			}
			var wanted, held bool // the node still needs the test; until then it is out of service
			if !proven {          // if this run verified the node, there is no need to read the result back
				if wanted, held, err = seen.Cluster.Unverified(ctx, h.Name); err != nil {
					return nil, err
				}
			}
			state := plan.State{"block": "there"}
			switch {
			case left[h.Name]:
				state["proof"] = "left by an interrupted run"
			case wanted && held:
				state["block"] = "not verified: no pod on the node has answered yet; until then it has no service addresses and takes no pods"
			case wanted:
				state["block"] = "not verified: no pod on the node has answered yet"
			}
			return state, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			if !b.NewCluster { // in a new cluster, gateNodes has already waited for all nodes
				if err := ready(ctx, w, h.Name); err != nil {
					return err
				}
			}
			pod := b.testPod(h)
			if err := api.Apply(ctx, pod); err != nil {
				return err
			}
			err = wait.For(ctx, wait.Condition{
				What: "a pod on " + h.Name + " to get an address", Limit: 2 * time.Minute, Every: 300 * time.Millisecond, Obstacle: w.NoWrites,
				Advanced: w.Pulling(h.Name),
				Check: func(ctx context.Context) error {
					blocks, err := w.Cluster.Blocks(ctx)
					if err == nil && len(blocks.Announced(h.Name)) == 0 {
						err = fmt.Errorf("%s has no address block yet", h.Name)
					}
					return err
				},
			}, w.Waiting)
			if err == nil {
				err = b.waitForAnswer(ctx, w, pod)
			}
			if err == nil && !b.NewCluster { // in a new cluster, the other pods are not running yet
				err = checkRouting(ctx, w, h, forwarding)
			}
			if err != nil && ctx.Err() == nil { // collect the pod's events and logs before it is deleted
				err = fmt.Errorf("%w\n%s", err, diagnostics.Pod(ctx, api, pod.GetNamespace(), pod.GetName()))
				err = b.findCause(ctx, w, h, err)
			}
			if err == nil && !b.NewCluster {
				err = admit(ctx, w, h.Name)
			}
			if terr := finishVerification(context.WithoutCancel(ctx), api, pod, h.Name, err == nil); err == nil {
				err = terr
			}
			proven = err == nil
			return err
		},
	}
}

// admit lets a node that has passed its test take pods and announce Service addresses.
func admit(ctx context.Context, w resource.Env, name string) error {
	return wait.For(ctx, wait.Condition{
		What: "the API to put " + name + " in service", Limit: nodeLimit, Obstacle: w.NoWrites,
		Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error { return api.Admit(ctx, name) }),
	}, w.Waiting)
}

// findCause adds the likely cause and its fix to a test that got no answer: a gateway, or the node's firewall.
func (b *builder) findCause(ctx context.Context, w resource.Env, h inventory.Host, failed error) error {
	shell, err := w.Host(h.Name)
	if err != nil || !errors.Is(failed, connectivity.ErrNoAnswer) {
		return failed
	}
	gateway, _ := diagnostics.FindGateway(ctx, shell, b.Cluster, h)
	if gateway == nil {
		if fault := firewallFault(ctx, w, b.Cluster, h); fault.Fix != "" {
			return diag.WithFix(fmt.Errorf("%w\n%s: %s", failed, h.Name, fault.Summary), fault.Fix)
		}
		return failed
	}
	blocks, _ := w.Cluster.Blocks(ctx) // they are only an example
	return diag.WithFix(fmt.Errorf("%w\n%s stays out of service: %s", failed, h.Name, gateway.Cause()), gateway.Fix(blocks.Announced(h.Name)))
}

// verifyNeeds returns the dependencies of a node's verification. In an existing cluster, a node that
// does not become Ready does not delay the others. gateWorkloads must not be among them: a pod of CoreDNS may be
// waiting for this node.
func (b *builder) verifyNeeds(h inventory.Host) []plan.ID {
	if b.NewCluster {
		return []plan.ID{resource.GateID(gateNodes)}
	}
	return append(b.calicoIDs(), kubeletID(h), resource.UnitID(h.Name, manifests.KubeProxyUnit))
}

// ready waits until a node is Ready.
func ready(ctx context.Context, w resource.Env, name string) error {
	return wait.For(ctx, wait.Condition{
		What: name + " to be Ready", Limit: readyLimit, Advanced: w.Pulling(name), Every: time.Second, Obstacle: w.NoWrites,
		Check: func(ctx context.Context) error { return w.Cluster.NodesReady(ctx, name) },
	}, w.Waiting)
}

// finishVerification deletes the test pod and, after a success, marks the node as verified. It does both at once,
// which saves time with a thousand nodes.
func finishVerification(ctx context.Context, api *kube.Client, pod *unstructured.Unstructured, node string, proven bool) error {
	var noted error
	var both sync.WaitGroup
	if proven {
		both.Go(func() { noted = api.MarkVerified(ctx, node) })
	}
	err := api.Delete(ctx, kube.Ref{Key: kube.KeyOf(pod), Version: "v1"})
	both.Wait()
	return errors.Join(noted, err)
}

// answerLimit is how long a test pod may take to answer. The other nodes must first learn the route
// to it.
const answerLimit = 2 * time.Minute

// waitForAnswer waits until a test pod responds to a TCP connection from a master, which tests routing between
// nodes. It asks the pod's own address, which firewalld rejects while it lets a Service's pass.
// A refused connection counts as a response. If a network policy could block the connection, the test is
// skipped and the operator is notified.
func (b *builder) waitForAnswer(ctx context.Context, w resource.Env, pod *unstructured.Unstructured) error {
	if len(w.Cluster.Masters) == 0 {
		return errors.New("no master is connected")
	}
	node, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName")
	from, by := w.Cluster.Masters[0], "" // by: a network policy that may block the connection
	err := wait.For(ctx, wait.Condition{
		What: fmt.Sprintf("the pod %s to answer %s", pod.GetName(), from.Name), Limit: answerLimit, Advanced: w.Pulling(node), Every: time.Second,
		Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) (err error) {
			if !b.NewCluster {
				if by, err = blockingNetworkPolicy(ctx, api); by != "" || err != nil {
					return err
				}
			}
			at, err := api.PodIP(ctx, pod.GetNamespace(), pod.GetName())
			if err != nil {
				return err
			}
			return connectivity.Answers(ctx, from.Dial, netip.AddrPortFrom(at, answerPort))
		}),
	}, w.Waiting)
	if err == nil && by != "" {
		w.AddNote(fmt.Sprintf("not verified: %s was not tested from %s, because the policy %s may block the connection", pod.GetName(), from.Name, by))
	}
	return err
}

// answerPort is a reserved port on which nothing listens.
const answerPort = 1

// blockingNetworkPolicy returns a network policy that could block connections to a test pod, or "".
func blockingNetworkPolicy(ctx context.Context, api *kube.Client) (string, error) {
	for _, k := range []schema.GroupKind{
		{Group: "networking.k8s.io", Kind: "NetworkPolicy"}, {Group: calico.Group, Kind: "NetworkPolicy"},
		{Group: calico.Group, Kind: "GlobalNetworkPolicy"}, {Group: "policy.networking.k8s.io", Kind: "AdminNetworkPolicy"},
		{Group: "policy.networking.k8s.io", Kind: "BaselineAdminNetworkPolicy"},
	} {
		list, err := api.List(ctx, k)
		if err != nil {
			return "", err
		}
		for _, o := range list {
			if ns := o.GetNamespace(); ns == "" || ns == testPodNamespace {
				return kube.KeyOf(&o).String(), nil
			}
		}
	}
	return "", nil
}

// testPod returns a pause pod that is bound to the host and tolerates all taints.
func (b *builder) testPod(h inventory.Host) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Pod",
		"metadata": map[string]any{
			"name": testPodPrefix + h.Name, "namespace": testPodNamespace,
			"labels": map[string]any{kube.ManagedByLabel: kube.ManagedBy},
		},
		"spec": map[string]any{
			"nodeName": h.Name, "restartPolicy": "Never", "terminationGracePeriodSeconds": int64(0),
			"automountServiceAccountToken": false,
			"tolerations":                  []any{map[string]any{"operator": "Exists"}},
			"containers": []any{map[string]any{
				"name": "pause", "image": b.Lock.Image(b.Cluster, artifact.PauseImage(b.Cluster)),
			}},
		},
	}}
}

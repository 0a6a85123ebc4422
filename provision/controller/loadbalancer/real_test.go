package loadbalancer

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/etcd/etcdtest"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube/kubetest"
)

// TestWithRealAPIServer shows what a fake cannot: the roles, the admission policy, and that the API takes the patches.
func TestWithRealAPIServer(t *testing.T) {
	etcd, binary := tiertest.Component(t, "etcd", "etcd"), tiertest.Component(t, "kubernetes", "kube-apiserver")
	server, err := kubetest.Start(t.TempDir(), etcd, binary)
	if server != nil {
		t.Cleanup(server.Stop)
	}
	if err != nil {
		t.Fatal(err)
	}
	connect := func(as etcdtest.Pair) kubernetes.Interface {
		return must(kubernetes.NewForConfig(&rest.Config{Host: server.URL, QPS: 50, TLSClientConfig: rest.TLSClientConfig{CAData: server.CA, CertData: as.Cert, KeyData: as.Key}, Burst: 100}))
	}
	w, ctx := newWorld(t, 1), t.Context()
	w.fake, w.admin, w.api = nil, connect(server.Admin), connect(must(server.User(manifests.ControllerUser)))
	w.start()
	w.equal("refused without the roles", apierrors.IsForbidden(w.loop.permitted(ctx)), true)
	drover := must(kube.Connect(kube.Config{Server: server.URL, CA: server.CA, ClientCert: server.Admin.Cert, ClientKey: server.Admin.Key}))
	defer drover.Close()
	for _, o := range must(manifests.LoadBalancerLoop{Kubernetes: "1.36.0"}.Objects()) {
		if err := drover.Apply(ctx, &unstructured.Unstructured{Object: o}); err != nil {
			t.Fatal(err)
		}
	}
	put(w, w.admin.CoreV1().Namespaces(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{lbconfig.NamespaceLabel: "true"}}})

	admitted := func(namespace string, gates ...corev1.PodReadinessGate) string {
		p := newPod("web", "1")
		p.Namespace, p.Labels, p.Spec.ReadinessGates = namespace, nil, gates
		p = must(w.admin.CoreV1().Pods(namespace).Create(ctx, p, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}))
		return fmt.Sprint(p.Spec.ReadinessGates, p.Labels)
	}
	const label = " map[drover.io/bigip-readiness-gate:true]"
	w.until("the policy", "[{drover.io/bigip-ready}]"+label, func() string { return admitted("shop") })
	w.equal("with the gate", admitted("shop", corev1.PodReadinessGate{ConditionType: lbconfig.ReadinessGate}), "[{drover.io/bigip-ready}]"+label)
	w.equal("with another", admitted("shop", corev1.PodReadinessGate{ConditionType: "other"}), "[{other} {drover.io/bigip-ready}]"+label)
	w.equal("in another namespace", admitted("kube-system"), "[] map[]")

	w.expose("web")
	w.awaitAddresses("web", "192.0.0.1")
	w.rounds()
	p := newPod("web", "1")
	p.Labels, p.Spec.ReadinessGates = map[string]string{"app": "web"}, nil
	created := must(w.admin.CoreV1().Pods("shop").Create(ctx, p, metav1.CreateOptions{}))
	created.Status.Conditions = p.Status.Conditions
	w.equal("conditions", len(must(w.admin.CoreV1().Pods("shop").UpdateStatus(ctx, created, metav1.UpdateOptions{})).Status.Conditions), 2)
	slice := newSlice("web", "1 unready")
	slice.Endpoints[0].TargetRef.UID = created.UID
	put(w, w.admin.DiscoveryV1().EndpointSlices("shop"), slice)
	w.awaitOpen("web-1")
	w.equal("virtual servers", w.served(0), "192.0.0.1:80>1")
	w.awaitText("Event web PodsStopEarly")

	w.config.Members = lbconfig.Nodes
	put(w, w.admin.CoreV1().Nodes(), newNode("1"))
	w.settle()
	w.awaitServed(0, fmt.Sprint("192.0.0.1:80>10.9.0.1:", w.service("web").Spec.Ports[0].NodePort))

	w.patch("web", `{"spec": {"type": "NodePort"}}`)
	w.until("finalizers", "[]", func() string { return fmt.Sprint(w.service("web").Finalizers) })
	w.equal("what is left", w.addresses("web")+w.served(0), "")
	w.patch("web", `{"spec": {"type": "LoadBalancer"}}`)
	w.awaitAddresses("web", "192.0.0.1")
	if err := w.admin.CoreV1().Services("shop").Delete(ctx, "web", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	w.eventually("the end of the Service", func() bool {
		_, err := w.admin.CoreV1().Services("shop").Get(ctx, "web", metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	})
	w.equal("virtual servers", w.served(0), "")
	_, err = w.api.CoreV1().Secrets("kube-system").List(ctx, metav1.ListOptions{})
	w.equal("other Secrets are forbidden", apierrors.IsForbidden(err), true)
}

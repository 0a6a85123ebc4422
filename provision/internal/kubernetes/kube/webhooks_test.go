package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func webhook(t *testing.T, kind, fields string) *unstructured.Unstructured {
	return object(t, `{apiVersion: admissionregistration.k8s.io/v1, kind: `+kind+`WebhookConfiguration, metadata: {name: c}, webhooks: [
		{name: w.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:1"}, `+fields+`}]}`)
}

func rule(operation, resource string) string {
	return fmt.Sprintf(`rules: [{apiGroups: [""], apiVersions: [v1], operations: [%q], resources: [%q]}]`, operation, resource)
}

func TestWhichWebhooksAreInTheWay(t *testing.T) {
	const notSystem = ", namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}"
	for fields, want := range map[string]bool{
		rule("*", "*"): true,
		rule("*", "*") + ", failurePolicy: Ignore": false,
		rule("*", "nodes") + notSystem:             true,
		rule("UPDATE", "*/status"):                 true,
		rule("DELETE", "pods") + notSystem:         true,
		rule("CREATE", "pods"):                     true,
		rule("CREATE", "pods") + notSystem:         false,
		rule("CREATE", "pods") + ", objectSelector: {matchLabels: {inject: sidecar}}": false,
		rule("*", "persistentvolumeclaims"):                                           false,
	} {
		got, err := WebhooksOf([]unstructured.Unstructured{*webhook(t, "Mutating", fields)})
		if err != nil || len(got) != 1 || got[0].InTheWay != want {
			t.Errorf("%s: %+v, %v", fields, got, err)
		}
	}
}

// A mutating webhook with a match condition of its own: set aside, it lets the control plane write and guards the rest.
func TestWebhookIsSetAsideAndPutBack(t *testing.T) {
	c, ctx := admin(t), t.Context()
	as := func(name string, groups ...string) *Client {
		pair, err := server.User(name, append(groups, "system:masters")...)
		if err != nil {
			t.Fatal(err)
		}
		return connect(t, pair)
	}
	hook := webhook(t, "Mutating", rule("CREATE", "configmaps")+`, matchConditions: [{name: own, expression: "request.name == 'drover-write-test'"}]`)
	ref := Ref{Key: KeyOf(hook)}
	if err := c.Apply(ctx, hook); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Delete(context.Background(), ref) })
	before, _ := c.Get(ctx, ref)
	eventually(t, "the webhook to block writes", func(ctx context.Context) error {
		if blocked := c.TryWrites(ctx, "none"); len(blocked) != 1 || FailedWebhook(blocked[0].Err) != "w.example.com" {
			return fmt.Errorf("%v", blocked)
		}
		return nil
	})
	for _, want := range []int{1, 0} { // as after a kill
		if changed, err := c.SetWebhooksAside(ctx, true); err != nil || len(changed) != want {
			t.Fatal(changed, err)
		}
	}
	create := func(by *Client, namespace string) error {
		_, err := by.typed.CoreV1().ConfigMaps(namespace).Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "drover-write-test"}},
			metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}
	controller := as("system:serviceaccount:kube-system:c", "system:serviceaccounts:kube-system")
	eventually(t, "writes to pass", func(context.Context) error {
		return errors.Join(create(as("drover"), "default"), create(controller, "kube-system"))
	})
	for what, err := range map[string]error{"a controller in default": create(controller, "default"), "a person": create(as("alice"), "kube-system")} {
		if err == nil || !strings.Contains(err.Error(), "failed calling webhook") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if changed, err := c.SetWebhooksAside(ctx, false); err != nil || len(changed) != 1 {
		t.Fatal(changed, err)
	}
	after, _ := c.Get(ctx, ref)
	if diff := cmp.Diff(before.Object["webhooks"], after.Object["webhooks"]); diff != "" {
		t.Error(diff)
	}
}

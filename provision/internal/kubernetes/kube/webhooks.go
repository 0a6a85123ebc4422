package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"

	"github.com/droverctl/drover/manifests"
)

// Webhook is an admission webhook of others.
type Webhook struct {
	Of          Key // its configuration
	Name        string
	FailsClosed bool
	// InTheWay means that it fails closed, and is asked about writes that drover or the control plane needs.
	InTheWay bool
	Aside    bool // SetWebhooksAside has changed it
}

func (w Webhook) String() string { return fmt.Sprintf("%s (%s)", w.Name, w.Of) }

// asideName names the match condition that sets a webhook aside. It is the only record of that, so a run that was
// killed leaves nothing that the next one would have to know.
const asideName = "drover.io/set-aside"

// asideExpression is false for the writes of drover and of the API server, and for those of kubelets and of
// Kubernetes' own controllers outside the users' namespaces. The webhook goes on guarding all others.
const asideExpression = `!(request.userInfo.username in ['drover', 'system:apiserver'] ||
  (!has(request.namespace) || request.namespace in ['', 'kube-system', 'kube-node-lease']) &&
  (request.userInfo.username in ['system:kube-controller-manager', 'system:kube-scheduler', '` + manifests.ControllerUser + `'] ||
   request.userInfo.groups.exists(g, g in ['system:nodes', 'system:serviceaccounts:kube-system'])))`

// WebhooksOf returns the webhooks of mutating and validating configurations.
func WebhooksOf(configurations []unstructured.Unstructured) (all []Webhook, _ error) {
	for i := range configurations {
		var c admissionv1.ValidatingWebhookConfiguration // the mutating kind has the same fields, and one more
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(configurations[i].Object, &c); err != nil {
			return nil, fmt.Errorf("%s: %w", KeyOf(&configurations[i]), err)
		}
		for _, w := range c.Webhooks {
			closed := ptr.Deref(w.FailurePolicy, admissionv1.Fail) == admissionv1.Fail
			all = append(all, Webhook{
				Of: KeyOf(&configurations[i]), Name: w.Name, FailsClosed: closed,
				InTheWay: closed && slices.ContainsFunc(neededWrites(), func(n write) bool { return n.goesTo(w) }),
				Aside:    slices.ContainsFunc(w.MatchConditions, func(m admissionv1.MatchCondition) bool { return m.Name == asideName }),
			})
		}
	}
	return all, nil
}

// write is a kind of request to the API.
type write struct {
	group, resource string
	namespace       string // "" for a cluster-scoped resource, "*" for any
	only            admissionv1.OperationType
}

// neededWrites returns what a recovery and the next apply are sure to write, or to have the control plane write.
func neededWrites() []write {
	const system = metav1.NamespaceSystem
	return []write{
		{resource: "nodes"}, {resource: "nodes/status"},
		{resource: "pods", namespace: "*", only: admissionv1.Delete}, {resource: "pods", namespace: system},
		{resource: "configmaps", namespace: system}, {resource: "secrets", namespace: system}, {resource: "services", namespace: system},
		{resource: "endpoints", namespace: metav1.NamespaceDefault},
		{group: "apps", resource: "deployments", namespace: system}, {group: "apps", resource: "daemonsets", namespace: system},
		{group: "coordination.k8s.io", resource: "leases", namespace: system},
		{group: "coordination.k8s.io", resource: "leases", namespace: corev1.NamespaceNodeLease},
		{group: "certificates.k8s.io", resource: "certificatesigningrequests"},
		{group: "rbac.authorization.k8s.io", resource: "clusterroles"},
	}
}

// goesTo reports whether the API may ask a webhook about the write. Of a namespace only the name is known here.
func (n write) goesTo(w admissionv1.ValidatingWebhook) bool {
	if !selects(w.ObjectSelector, nil) || n.namespace != "" && n.namespace != "*" && !selects(w.NamespaceSelector, labels.Set{corev1.LabelMetadataName: n.namespace}) {
		return false
	}
	resource, sub, isSub := strings.Cut(n.resource, "/")
	patterns, otherScope := []string{resource, "*", resource + "/*", "*/*"}, admissionv1.ClusterScope
	if isSub {
		patterns = []string{n.resource, resource + "/*", "*/" + sub, "*/*"}
	}
	if n.namespace == "" {
		otherScope = admissionv1.NamespacedScope
	}
	return slices.ContainsFunc(w.Rules, func(r admissionv1.RuleWithOperations) bool {
		return hasAny(r.APIGroups, n.group, "*") && hasAny(r.Resources, patterns...) && ptr.Deref(r.Scope, admissionv1.AllScopes) != otherScope &&
			(n.only == "" || hasAny(r.Operations, n.only, admissionv1.OperationAll))
	})
}

func hasAny[T comparable](list []T, wanted ...T) bool {
	return slices.ContainsFunc(list, func(v T) bool { return slices.Contains(wanted, v) })
}

func selects(s *metav1.LabelSelector, set labels.Set) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	return s == nil || err != nil || selector.Matches(set)
}

// Webhooks lists all admission webhooks.
func (c *Client) Webhooks(ctx context.Context) ([]Webhook, error) {
	var all []unstructured.Unstructured
	for _, kind := range []string{"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"} {
		list, err := c.List(ctx, schema.GroupKind{Group: admissionv1.GroupName, Kind: kind})
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return WebhooksOf(all)
}

// SetWebhooksAside keeps the API from asking the webhooks that fail closed about the writes of drover and of the
// control plane. With aside false it undoes that for all webhooks. It returns those that it has changed.
func (c *Client) SetWebhooksAside(ctx context.Context, aside bool) (changed []Webhook, _ error) {
	all, err := c.Webhooks(ctx)
	if err != nil {
		return nil, err
	}
	for _, w := range all {
		if w.Aside == aside || aside && !w.FailsClosed {
			continue
		}
		if err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return c.setAside(ctx, w, aside) }); err != nil {
			return changed, fmt.Errorf("change the webhook %s: %w", w, err)
		}
		changed = append(changed, w)
	}
	return changed, nil
}

func (c *Client) setAside(ctx context.Context, w Webhook, aside bool) error {
	resource := admissionv1.SchemeGroupVersion.WithResource(strings.ToLower(w.Of.Kind) + "s")
	obj, err := c.dynamic.Resource(resource).Get(ctx, w.Of.Name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	hooks, _ := obj.Object["webhooks"].([]any)
	for _, item := range hooks {
		hook, _ := item.(map[string]any)
		if hook["name"] != w.Name {
			continue
		}
		conditions, _ := hook["matchConditions"].([]any)
		conditions = slices.DeleteFunc(conditions, func(c any) bool { m, _ := c.(map[string]any); return m["name"] == asideName })
		if aside {
			conditions = append(conditions, map[string]any{"name": asideName, "expression": asideExpression})
		}
		hook["matchConditions"] = conditions
	}
	_, err = c.dynamic.Resource(resource).Update(ctx, obj, metav1.UpdateOptions{FieldManager: FieldManager})
	return err
}

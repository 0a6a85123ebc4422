package kube

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/kubernetes/calico/calicotest"
)

// Whenever unchanged saves the dry run, a real API server finds no difference either.
func TestUnchangedAgreesWithADryRun(t *testing.T) {
	c := admin(t)
	namespace(t, c, "unchanged")
	const settings = `{apiVersion: v1, kind: ConfigMap, metadata: {name: NAME, namespace: unchanged, labels: {a: "1", b: "2"}}, data: {k: v, l: w}}`
	const service = `{apiVersion: v1, kind: Service, metadata: {name: NAME, namespace: unchanged},
		spec: {publishNotReadyAddresses: false, selector: {app: web}, ports: [{name: http, port: 80, targetPort: 80, protocol: TCP}]}}`
	for name, test := range map[string]struct {
		applied  string
		edit     string // a merge patch by another client
		old, new string // how the wanted object differs from the applied one
		differs  bool
	}{
		"same":                   {applied: settings},
		"omitted-false":          {applied: service},
		"foreign-key":            {applied: settings, edit: `{"data":{"theirs":"x"}}`},
		"foreign-value":          {applied: settings, edit: `{"data":{"k":"x"}}`, differs: true},
		"removed-key":            {applied: settings, edit: `{"data":{"k":null}}`, differs: true},
		"foreign-true":           {applied: service, edit: `{"spec":{"publishNotReadyAddresses":true}}`, differs: true},
		"foreign-key-in-atomic":  {applied: service, edit: `{"spec":{"selector":{"theirs":"x"}}}`, differs: true},
		"other-value":            {applied: settings, old: "k: v", new: "k: x", differs: true},
		"new-key":                {applied: settings, old: "k: v", new: "k: v, m: x", differs: true},
		"unwanted-key":           {applied: settings, old: ", l: w", differs: true},
		"unwanted-label":         {applied: settings, old: `, b: "2"`, differs: true},
		"unwanted-labels":        {applied: settings, old: `, labels: {a: "1", b: "2"}`, differs: true},
		"emptied-map":            {applied: settings, old: "{k: v, l: w}", new: "{}", differs: true},
		"unwanted-field-of-item": {applied: service, old: "name: http, ", differs: true},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.ReplaceAll(test.applied, "NAME", name)
			want := decoded(t, strings.Replace(text, test.old, test.new, 1))
			live, differences := appliedAndCompared(t, c, decoded(t, text), test.edit, want)
			if got := unchanged(live, want); got == test.differs || (len(differences) > 0) != test.differs {
				t.Errorf("unchanged: %t; a dry run finds %q", got, differences)
			}
		})
	}
}

// Calico's CRDs are most of what a plan compares.
func TestCalicosCRDsNeedNoDryRun(t *testing.T) {
	c, found := admin(t), 0
	for document := range strings.SplitSeq(string(calicotest.Manifest(t)), "\n---\n") {
		if !strings.Contains(document, "\nkind: CustomResourceDefinition\n") {
			continue
		}
		found++
		crd := decoded(t, document)
		live, differences := appliedAndCompared(t, c, crd, "", crd)
		if !unchanged(live, crd) || len(differences) > 0 {
			t.Errorf("%s needs a dry run, which finds %q", crd.GetName(), differences)
		}
		if err := c.Delete(t.Context(), Ref{Key: KeyOf(crd), Version: "v1"}); err != nil {
			t.Fatal(err)
		}
	}
	if found < 20 {
		t.Errorf("only %d CRDs", found)
	}
}

// appliedAndCompared applies an object and lets another client edit it. It returns the result, and what a dry run of want
// would change in that.
func appliedAndCompared(t *testing.T, c *Client, applied *unstructured.Unstructured, edit string, want *unstructured.Unstructured) (*unstructured.Unstructured, []string) {
	t.Helper()
	target, err := c.target(t.Context(), Ref{Key: KeyOf(applied), Version: "v1"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	live, err := apply(t.Context(), target, applied, nil)
	if err == nil && edit != "" {
		live, err = target.Patch(t.Context(), applied.GetName(), types.MergePatchType, []byte(edit), metav1.PatchOptions{FieldManager: "another"})
	}
	if err != nil {
		t.Fatal(err)
	}
	tried, err := apply(t.Context(), target, want, []string{metav1.DryRunAll})
	if err != nil {
		t.Fatal(err)
	}
	return live, compare(live, tried)
}

// decoded is like object, but whole numbers are int64, as in the API's answers and in what drover renders.
func decoded(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	obj := object(t, text)
	data, err := obj.MarshalJSON()
	if err == nil {
		err = obj.UnmarshalJSON(data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return obj
}

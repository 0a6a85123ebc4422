package kube

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Only new Nodes are marked as not verified. Updating a Node later does not set the mark again.
func TestNodeThatIsMadeWaitsForItsProof(t *testing.T) {
	c := admin(t)
	unproven := func(name string) bool {
		t.Helper()
		alone, err := c.GetNode(t.Context(), name)
		one := alone.Unverified(name)
		all, lerr := c.Nodes(t.Context())
		if err != nil || lerr != nil || all.Unverified(name) != one {
			t.Errorf("%s: %v, %v, %v", name, one, err, lerr)
		}
		return one
	}
	n := Node{Name: "to-prove", Labels: map[string]string{"tier": "web"}, Unverified: true}
	applyNode(t, c, n)
	n.Labels["tier"] = "db"
	applyNode(t, c, n)
	wantState(t, observeNode(t, c, n), AsWanted)
	if !unproven(n.Name) {
		t.Error("it waits for no proof")
	}
	if err := c.MarkVerified(t.Context(), n.Name); err != nil {
		t.Fatal(err)
	}
	wantState(t, observeNode(t, c, n), AsWanted)
	n.Labels["tier"] = "web"
	if applyNode(t, c, n); unproven(n.Name) {
		t.Error("it waits for a proof again")
	}
	if err := c.MarkVerified(t.Context(), n.Name); err != nil {
		t.Errorf("saying it twice: %v", err)
	}
	foreign := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "not-to-prove"}}
	if _, err := c.typed.CoreV1().Nodes().Create(t.Context(), foreign, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if applyNode(t, c, Node{Name: foreign.Name, Unverified: true}); unproven(foreign.Name) || unproven("absent") {
		t.Error("a Node waits for a proof that drover did not make")
	}
}

// A Node that is created held has no pods and no service addresses until Admit. An exclusion by the
// inventory stays.
func TestNodeThatIsMadeAside(t *testing.T) {
	c := admin(t)
	const label = "node.kubernetes.io/exclude-from-external-load-balancers"
	aside := func(name string) string {
		t.Helper()
		use, err := c.NodeState(t.Context(), name)
		node, oerr := c.GetNode(t.Context(), name)
		if err != nil || oerr != nil {
			t.Error(err, oerr)
		}
		return fmt.Sprintf("unserving %v, held %v", use.Excluded, node.Held(name))
	}
	n := Node{Name: "aside", Unverified: true, Held: true}
	own := Node{Name: "aside-by-itself", Labels: map[string]string{label: ""}, Unverified: true, Held: true}
	for _, n := range []Node{n, own} {
		applyNode(t, c, n)
		wantState(t, observeNode(t, c, n), AsWanted)
	}
	if err := c.Include(t.Context(), n.Name); err != nil {
		t.Fatal(err)
	}
	if got := aside(n.Name); got != "unserving true, held true" {
		t.Error(got)
	}
	for _, n := range []Node{n, own} {
		if err := c.Admit(t.Context(), n.Name); err != nil {
			t.Fatal(err)
		}
		applyNode(t, c, n)
		wantState(t, observeNode(t, c, n), AsWanted)
	}
	if got := aside(n.Name); got != "unserving false, held false" {
		t.Error(got)
	}
	node, err := c.typed.CoreV1().Nodes().Get(t.Context(), own.Name, metav1.GetOptions{})
	if _, there := node.Labels[label]; err != nil || !there {
		t.Errorf("%v, %v", node.Labels, err)
	}
}

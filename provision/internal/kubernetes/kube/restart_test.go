package kube

import (
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Each look lists pods as NAME:TRAITS. The first letter of the name is that of the controller.
func TestRestartGoesOneByOne(t *testing.T) {
	cutoff := time.Now().Add(-time.Hour)
	r := Restart{MadeBy: cutoff, SkipNodes: []string{"away"}, SpareJobs: true}
	const stay = " x:new,unready y:tokenless z:exempt w:away v:job"
	for _, look := range []struct {
		pods, evicted string
		done          bool
	}{
		{"a1: a2:unready b1:budget b2:", "a2", false},
		{"a1: a2:leaving b1: b2:", "b1", false},
		{"a1: b2:", "", false}, // their replacements are not made yet
		{"a1: a3:new,unready b2: b3:new", "b2", false},
		{"a1: a3:new b3:new b4:new", "a1", false},
		{"a3:new a4:new,unready b3:new b4:new", "", false},
		{"a3:new a4:new b3:new b4:new", "", true},
		{"i1: i2: i3:unready", "i3", false},
		{"i1: i2: i4:new,unready", "", false},
		{"i1: i2: i4:stuck,unready", "i1", false}, // it is no worse than before
		{"i2: i4:stuck,unready i5:stuck,unready", "", false},
		{"i2: i4:stuck,unready i5:new", "i2", false},
		{"i4:stuck,unready i5:new i6:new", "", true},
		{"c: d: e: f: g: h: a3:new a4:new b3:new b4:new", "c d e f g", false},
	} {
		var pods []corev1.Pod
		for _, word := range strings.Fields(look.pods + stay) {
			name, traits, _ := strings.Cut(word, ":")
			has := func(trait string) bool { return strings.Contains(traits, trait) }
			p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{
				Name: name, Namespace: traits, CreationTimestamp: metav1.NewTime(cutoff),
				OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", UID: types.UID(name[:1]), Controller: new(true)}},
			}}
			if !has("tokenless") {
				p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{
					Sources: []corev1.VolumeProjection{{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{}}},
				}}}}
			}
			if !has("unready") {
				p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			}
			switch {
			case has("new"):
				p.CreationTimestamp.Time = time.Now()
			case has("stuck"):
				p.CreationTimestamp.Time = cutoff.Add(time.Second)
			case has("job"):
				p.OwnerReferences[0].Kind = "Job"
			case has("leaving"):
				p.DeletionTimestamp = &p.CreationTimestamp
			case has("exempt"):
				p.Annotations = map[string]string{KeepRunningAnnotation: "true"}
			case has("away"):
				p.Spec.NodeName = "away"
			}
			pods = append(pods, p)
		}
		var evicted []string
		err := r.step(pods, func(p *corev1.Pod) error {
			if p.Namespace == "budget" {
				return errors.New("its budget forbids it")
			}
			evicted = append(evicted, p.Name)
			return nil
		})
		if got := strings.Join(evicted, " "); got != look.evicted || (err == nil) != look.done {
			t.Errorf("of %s it evicts %q, not %q, and says: %v", look.pods, got, look.evicted, err)
		}
	}
}

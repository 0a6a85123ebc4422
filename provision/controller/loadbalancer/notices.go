package loadbalancer

import (
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/controller/loop"
)

// notice is an Event that is yet to be recorded.
type notice struct {
	kind, reason, text string
	shown              shown
}

// shown says which condition of the Service has a notice too. `drover status` and `drover check` read those.
type shown int

const (
	trouble     shown = iota + 1 // lbconfig.ConditionTrouble
	refused                      // the same, with lbconfig.ReasonRefused
	fromEarlier                  // lbconfig.ConditionKept
)

func (n notice) as(s shown) notice {
	n.shown = s
	return n
}

func warning(reason, format string, args ...any) notice {
	return notice{kind: corev1.EventTypeWarning, reason: reason, text: fmt.Sprintf(format, args...)}
}

func normal(reason, format string, args ...any) notice {
	return notice{kind: corev1.EventTypeNormal, reason: reason, text: fmt.Sprintf(format, args...)}
}

// remindAfter is how often a warning that lasts is recorded. The API keeps an Event for an hour.
const remindAfter = 30 * time.Minute

// reporter records Events, and does not repeat what still holds.
type reporter struct {
	env loop.Env

	mu   sync.Mutex
	said map[topic]map[notice]time.Time
}

// topic is one aspect of one object. Its notices are replaced together.
type topic struct{ kind, namespace, name, aspect string }

func refer(kind string, m metav1.ObjectMeta) *corev1.ObjectReference {
	return &corev1.ObjectReference{APIVersion: "v1", Kind: kind, Namespace: m.Namespace, Name: m.Name, UID: m.UID}
}

// event records and logs a notice.
func (r *reporter) event(o *corev1.ObjectReference, n notice) {
	r.env.Log.Info(n.text, "kind", o.Kind, "object", o.Namespace+"/"+o.Name, "reason", n.reason)
	r.env.Events.Event(o, n.kind, n.reason, n.text)
}

// state says what holds now for an aspect of an object. Without notices, the aspect is forgotten.
func (r *reporter) state(o *corev1.ObjectReference, aspect string, notices ...notice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := topic{o.Kind, o.Namespace, o.Name, aspect}
	before := r.said[t]
	delete(r.said, t)
	for _, n := range notices {
		at, said := before[n]
		if !said || n.kind == corev1.EventTypeWarning && time.Since(at) >= remindAfter {
			at = time.Now()
			r.event(o, n)
		}
		if r.said[t] == nil {
			r.said[t] = map[notice]time.Time{}
		}
		r.said[t][n] = at
	}
}

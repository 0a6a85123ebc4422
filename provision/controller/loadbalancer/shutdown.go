package loadbalancer

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
)

// serveOn is how many seconds a pod has to serve after it was deleted, so that the devices stop sending to it first.
const serveOn = 5

// adviser warns of Services whose pods may stop before they have drained. It reads one pod of each ReplicaSet or
// other set, so that pods need no cache. It has one worker.
type adviser struct {
	*session
	sets map[ltm.Key][]string // the sets of each Service that have been looked at
}

func (a adviser) advise(ctx context.Context, key ltm.Key) (done bool) {
	svc := a.service(key)
	if !serves(a.config, svc) || svc.Annotations[lbconfig.AnnotationGraceful] == "true" {
		delete(a.sets, key)
		return true
	}
	var sets []string
	for _, one := range indexed[*slice](a.slices, byService, key.String()) {
		for _, e := range one.endpoints {
			set := e.pod[:strings.LastIndex(e.pod, "-")+1] // the generateName
			if e.pod == "" || e.terminating || slices.Contains(sets, set) {
				continue
			}
			if !slices.Contains(a.sets[key], set) && !a.judge(ctx, svc, e.pod) {
				return false
			}
			sets = append(sets, set)
		}
	}
	a.sets[key] = sets
	return true
}

func (a adviser) judge(ctx context.Context, svc *corev1.Service, name string) (done bool) {
	defer wait.Sleep(ctx, 100*time.Millisecond) // leaves most of the client's rate to the other queues
	request, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	p, err := a.API.CoreV1().Pods(svc.Namespace).Get(request, name, metav1.GetOptions{})
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	if why := stopsEarly(p.Spec); why != "" {
		a.report.event(refer("Service", svc.ObjectMeta), warning("PodsStopEarly",
			"requests may fail when pod %s stops: %s, and a pod has to serve on for %d seconds while the BIG-IPs drain it. "+
				"Set lifecycle.preStop.sleep.seconds to %[3]d. If the program serves on after SIGTERM by itself, annotate the Service with %s=true",
			name, why, serveOn, lbconfig.AnnotationGraceful))
	}
	return true
}

// stopsEarly returns why a pod may not serve on, or "". What a hook other than a sleep does is not known.
func stopsEarly(p corev1.PodSpec) string {
	if ptr.Deref(p.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds) < serveOn {
		return "its terminationGracePeriodSeconds is too short"
	}
	why := "it has no preStop hook"
	for _, c := range p.Containers {
		if c.Lifecycle == nil || c.Lifecycle.PreStop == nil {
			continue
		}
		if sleep := c.Lifecycle.PreStop.Sleep; sleep == nil || sleep.Seconds >= serveOn {
			return ""
		}
		why = "its preStop hook sleeps too briefly"
	}
	return why
}

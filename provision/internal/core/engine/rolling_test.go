package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// kubelet returns a unit with a file that only it reads, and with a CA certificate that the API
// server of its host also reads.
func (w *world) kubelet(host string, err error) []thing {
	settings, ca := w.thing(host, "settings", time.Second), w.thing(host, "ca", time.Second)
	unit := w.thing(host, "kubelet", 10*time.Second)
	unit.item.Serial, unit.wide, unit.err = "kubelet", true, err
	unit.item.Triggers = []plan.ID{settings.item.ID, ca.item.ID}
	api := w.thing(host, "api", time.Second)
	api.item.Triggers = []plan.ID{ca.item.ID}
	return []thing{settings, ca, unit, api}
}

func (w *world) beganOf(name string) (n int) {
	for _, i := range w.began {
		if strings.HasSuffix(string(i), ":"+name) {
			n++
		}
	}
	return n
}

// A setting with which the kubelet does not start is written to one host only.
func TestABadSettingGetsToOnePlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		var all []thing
		for n := range 20 {
			all = append(all, w.kubelet(fmt.Sprint("n", n), errors.New("static policy, and a state file of none"))...)
		}
		r, _ := execute(t, t.Context(), w, 2, plan.State{"is": "old"}, all...)
		if s, k, ca := w.beganOf("settings"), w.beganOf("kubelet"), w.beganOf("ca"); s != 1 || k != 1 || ca != 20 {
			t.Errorf("settings were written on %d hosts, kubelets started on %d, what others read as well written on %d; want 1, 1, 20", s, k, ca)
		}
		for _, o := range r.Outcomes {
			if strings.HasSuffix(string(o.Change.ID), ":kubelet") && o.Kind != report.Failed && (o.Kind != report.Left || !strings.Contains(o.Err.Error(), "not repeated on other hosts")) {
				t.Errorf("%s: %s: %v", o.Change.ID, o.Kind, o.Err)
			}
		}
	})
}

// The first host is changed alone, then more and more at once.
func TestAfterTheFirstMoreAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		var all []thing
		for n := range 15 { // 1, 2, 4, 4, 4 at once
			all = append(all, w.kubelet(fmt.Sprint("n", n), nil)...)
		}
		began := time.Now()
		r, _ := execute(t, t.Context(), w, 2, plan.State{"is": "old"}, all...)
		if took := time.Since(began).Round(time.Second); len(r.Failed()) > 0 || took != 55*time.Second {
			t.Errorf("it took %s, want 5 times 11 s: %s", took, outcomes(r))
		}
	})
}

// A unit that is down although all its inputs are as wanted shows what would happen to the others.
// A repeated apply does not break a second one.
func TestWhatIsDownGoesFirst(t *testing.T) {
	for _, test := range []struct {
		err   error
		tried bool // it has run with the same settings, so the cause is another one
		want  string
	}{
		{errors.New("static policy"), false, "a/thing:kubelet failed, b/thing:settings left, b/thing:kubelet left"},
		{errors.New("its disk is full"), true, "a/thing:kubelet failed, b/thing:settings done, b/thing:kubelet done"},
		{nil, false, "a/thing:kubelet done, b/thing:settings done, b/thing:kubelet done"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld()
			a, b := w.thing("a", "kubelet", time.Minute), w.thing("b", "kubelet", time.Second)
			settings := w.thing("b", "settings", time.Second)
			a.item.Serial, a.wide, a.fails, a.idle, a.tried, a.err = "kubelet", true, true, true, test.tried, test.err
			b.item.Serial, b.wide, b.item.Triggers = "kubelet", true, []plan.ID{settings.item.ID}
			r, _ := execute(t, t.Context(), w, 1, plan.State{"is": "old"}, a, settings, b)
			if got := outcomes(r); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

// Other changes do not wait for a unit that is down and itself waits for a unit of its kind. They
// would deadlock.
func TestWhatIsDownAndWaitsDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		removal := w.thing("b", "removal", time.Second)
		begins := w.thing("a", "begins", time.Second, removal.item.ID)
		etcd := w.thing("a", "etcd", time.Second, begins.item.ID)
		removal.item.Serial, etcd.item.Serial, etcd.fails, etcd.idle, etcd.wide, removal.wide = "etcd", "etcd", true, true, true, true
		r, _ := execute(t, t.Context(), w, 1, plan.State{"is": "old"}, removal, begins, etcd)
		if len(r.Failed()) > 0 || r.Took > 3*time.Second {
			t.Errorf("after %s: %s", r.Took, outcomes(r))
		}
	})
}

// Members of a quorum whose certificates have expired only start when all have new ones.
func TestAQuorumsSettingsAreWrittenAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		var all []thing
		for _, host := range []string{"a", "b", "c"} {
			cert, etcd := w.thing(host, "certificate", time.Second), w.thing(host, "etcd", time.Minute)
			etcd.item.Serial, etcd.item.Triggers, etcd.err = "etcd", []plan.ID{cert.item.ID}, errors.New("no quorum")
			all = append(all, cert, etcd)
		}
		execute(t, t.Context(), w, 1, plan.State{"is": "old"}, all...)
		if n := w.beganOf("certificate"); n != 3 {
			t.Errorf("%d of 3 have a new certificate", n)
		}
	})
}

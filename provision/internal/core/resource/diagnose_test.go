package resource

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// The error of a unit that does not start has evidence from its host. If the evidence cannot be
// read, the error says so.
func TestAUnitExplainsItself(t *testing.T) {
	h := hosttest.New(t, "m1")
	h.HandleScript("# drover start", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Exit: 1, Stderr: []byte("Job for etcd.service failed")}
	})
	h.HandleScript("# drover evidence", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Stdout: []byte("@@drover-evidence@@ journal\nbind: address already in use\n" +
			"@@drover-evidence@@ listeners\nsocket 7 00000000:094B\nholder 7 12 /system.slice/x.service no\t/x\tother\n@@drover-evidence@@ end\n")}
	})
	u := Unit{Host: "m1", Name: "etcd.service", Ports: []uint16{2379}}
	w := Env{Hosts: map[string]host.Writer{"m1": h}}
	failed := u.Apply(t.Context(), w, plan.Change{Action: plan.Update})
	err := Explained(t.Context(), u, w, failed)
	var exit *host.ExitError
	for _, want := range []string{"Job for etcd.service failed", "port 2379 on m1 is in use by other (pid 12, x.service), at 0.0.0.0:2379\n", "the journal of etcd.service on m1:\n  bind: address"} {
		if err == nil || !errors.As(err, &exit) || !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in %v", want, err)
		}
	}

	h.Inject(hosttest.Fault{Do: hosttest.Cut})
	if err := Explained(t.Context(), u, w, failed); !errors.Is(err, failed) || !strings.Contains(err.Error(), "cannot read the journal") {
		t.Errorf("%v", err)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for name, got := range map[string]error{
		"of a run that was stopped":   Explained(stopped, u, w, failed),
		"of a host that is not there": Explained(t.Context(), Unit{Host: "m2"}, w, failed),
		"of a gate that has none":     Explained(t.Context(), Gate{}, w, failed),
		"of a file":                   Explained(t.Context(), File{}, w, failed),
	} {
		if got != failed {
			t.Errorf("%s: %v", name, got)
		}
	}
	lost := &host.UnreachableError{Host: "m1", Lost: true}
	if err := Explained(t.Context(), u, w, lost); err != error(lost) {
		t.Errorf("of a host that is lost: %v", err)
	}
	if err := Explained(t.Context(), u, w, nil); err != nil {
		t.Errorf("nothing failed: %v", err)
	}
	said := func(context.Context, Env) string { return "pod x: no such image" }
	for _, r := range []Resource{Gate{Explain: said}, Step{Explain: said}} {
		if err := Explained(t.Context(), r, w, failed); !errors.Is(err, failed) || !strings.HasSuffix(err.Error(), "\npod x: no such image") {
			t.Errorf("%v", err)
		}
	}
}

// A unit that systemd reports as active, but that fails its smoke test, has not started.
func TestAUnitThatRunsInVain(t *testing.T) {
	h := newShell(t, "m1", 99)
	if err := os.WriteFile(filepath.Join(h.bin, "systemctl"), []byte("#!/bin/sh\n[ \"$1\" != is-active ] || echo activating\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	u := Unit{Host: "m1", Name: "containerd.service", SmokeTest: "echo it has no ears 1>&2; exit 1\n", Deadline: time.Second}
	err := u.Apply(t.Context(), Env{Hosts: map[string]host.Writer{"m1": h}, Waiting: func(string) {}}, plan.Change{Action: plan.Create})
	if err == nil || !strings.Contains(err.Error(), "it has no ears") {
		t.Error(err)
	}
}

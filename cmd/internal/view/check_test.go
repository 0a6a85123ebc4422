package view_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/plan"
)

func told(t *testing.T, r provision.CheckReport) string {
	t.Helper()
	var out, errs bytes.Buffer
	if err := (view.View{Out: &out, Err: &errs}).Check(r); err != nil || errs.Len() > 0 {
		t.Fatalf("%v, on standard error: %s", err, &errs)
	}
	return out.String()
}

func change(host, what string, action plan.Action, reason string) plan.Change {
	kind, name, _ := strings.Cut(what, ":")
	return plan.Change{Item: plan.Item{ID: plan.NewID(host, kind, name)}, Action: action, Reason: reason}
}

// What is as wanted is not worth a word.
func TestACheckThatIsInSyncIsSilent(t *testing.T) {
	r := provision.CheckReport{Cluster: "c", Plan: plan.Plan{Changes: []plan.Change{change("m1", "unit:etcd", plan.NoOp, "")}}}
	if !r.InSync() || told(t, r) != "" {
		t.Errorf("in sync: %v, says %q", r.InSync(), told(t, r))
	}
}

// An upgrade that waits is told in one line, and is nothing that differs.
func TestACheckTellsOfAnUpgrade(t *testing.T) {
	r := provision.CheckReport{Cluster: "c", Waiting: []string{"an upgrade waits"}}
	if !r.InSync() || told(t, r) != "an upgrade waits\n" {
		t.Errorf("in sync: %v, says %q", r.InSync(), told(t, r))
	}
}

// What does not serve comes first, what is not there yet last, and what is the same on
// several hosts is told once.
func TestACheckTellsTheMostImportantFirst(t *testing.T) {
	r := provision.CheckReport{
		Cluster: "c", Unseen: []string{"the API could not be asked: refused\nand\x1b[31m refused"},
		Unreachable: map[string]error{"n9": errors.New("no route")},
		Plan: plan.Plan{Changes: []plan.Change{
			change("m1", "file:/etc/a", plan.Create, "absent"),
			change("m1", "sysctl:k", plan.Update, "it is sha256:0123, not sha256:4567"),
			change("m1", "unit:etcd", plan.NoOp, ""),
			change("n1", "sysctl:k", plan.Update, "it is sha256:89ab, not sha256:4567"),
			change("n1", "file:/etc/b", plan.Delete, "not wanted"),
			change("n1", "unit:kubelet", plan.Update, "inactive → active"),
		}},
	}
	const fix = "; fix: `drover apply`"
	const want = `not known: the API could not be asked: refused and refused
n9 could not be probed: no route
n1: ~ unit:kubelet: inactive → active` + fix + `
n1: - file:/etc/b: not wanted` + fix + `
m1, n1: ~ sysctl:k: it is sha256:…, not sha256:…` + fix + `
m1: + file:/etc/a` + fix + `
c: 5 of 6 resources differ from the inventory; 1 host could not be probed; ` + "`drover plan --full` shows all\n"
	if d := cmp.Diff(want, told(t, r)); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

// What users do not notice yet says what is lost, or will end.
func TestACheckTellsWhatWillCome(t *testing.T) {
	unit := func(host, name string, action plan.Action, active, enabled string) plan.Change {
		c := change(host, "unit:"+name+".service", action, "why")
		c.Before = plan.State{"active": active, "enabled": enabled}
		return c
	}
	for want, changes := range map[string][]plan.Change{
		"; redundancy is gone":                                 {unit("m1", "etcd", plan.Update, "failed", "enabled"), unit("m2", "etcd", plan.NoOp, "active", "enabled")},
		"; certificates will end, as nothing renews them":      {unit("m1", "drover-controller", plan.Update, "inactive", "enabled")},
		"; it still runs, but will not start at the next boot": {unit("m1", "kubelet", plan.Update, "active", "disabled")},
		"; it still runs, but may not start again":             {unit("m1", "kubelet", plan.Restart, "active", "enabled")},
		"; its BGP still runs, but may not survive a failure or a restart": {
			change("f5", "bgp:neighbors", plan.Update, "why"), change("f5", "bgp:sessions", plan.NoOp, ""),
		},
		"": {unit("m1", "kubelet", plan.Update, "inactive", "enabled"), unit("m2", "kubelet", plan.NoOp, "active", "enabled")},
	} {
		if got := told(t, provision.CheckReport{Plan: plan.Plan{Changes: changes}}); !strings.Contains(got, ": why"+want+"; fix: ") {
			t.Errorf("want %q: %s", want, got)
		}
	}
}

// However much is wrong, it fits on a screen, and the last line sums it up.
func TestACheckFitsOnAScreen(t *testing.T) {
	r := provision.CheckReport{Cluster: "c", Unreachable: map[string]error{}}
	for n := range 100 {
		r.Unreachable[fmt.Sprintf("n%03d", n)] = errors.New(strings.Repeat("x", 1000))
		r.Plan.Changes = append(r.Plan.Changes, change("m1", fmt.Sprintf("file:%d", n), plan.Create, "absent"))
	}
	lines := strings.Split(strings.TrimSuffix(told(t, r), "\n"), "\n")
	if len(lines) != 20 || lines[18] != "and 89 more" || !strings.HasPrefix(lines[19], "c: 100 of 100 resources differ from the inventory; 100 hosts could not be probed") {
		t.Errorf("%d lines:\n%s", len(lines), strings.Join(lines, "\n"))
	}
	for _, l := range lines {
		if len(l) > 300 {
			t.Errorf("a line has %d bytes", len(l))
		}
	}
}

// A live run is told of in one line when it has the same inventory, and after what was
// found when it has another.
func TestACheckTellsOfALiveRun(t *testing.T) {
	run := provision.LockEntry{}
	run.Run, run.Owner, run.PID, run.Reason, run.Since = "r1", "alice@admin", 7, "drover apply", time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	const who = "run r1 is active: alice@admin (pid 7) runs \"drover apply\" since 2026-01-02T03:04:05Z"
	r := provision.CheckReport{Cluster: "c", Run: &run, Same: true, Plan: plan.Plan{Changes: []plan.Change{change("m1", "file:a", plan.Create, "absent")}}}
	if got := told(t, r); got != "c: not verified, as "+who+"\n" {
		t.Errorf("the same inventory: %q", got)
	}
	r.Same = false
	if got := told(t, r); !strings.HasPrefix(got, "m1: + file:a; fix: `drover apply`\n") || !strings.HasSuffix(got, "\nc: this may change, as "+who+", of another inventory\n") {
		t.Errorf("another inventory: %q", got)
	}
}

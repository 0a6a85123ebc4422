package view_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// showing is a run of which plain lines are kept.
type showing struct {
	*view.Progress
	lines written
	plan  plan.Plan
}

// written is what timers write too.
type written struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (w *written) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(p)
}

// take empties it.
func (w *written) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.text.Reset()
	return w.text.String()
}

func (s *showing) add(a plan.Action, hosts int, kind, name string) {
	for n := range hosts {
		id := plan.NewID(fmt.Sprintf("n%d", n+1), kind, name)
		s.plan.Changes = append(s.plan.Changes, plan.Change{Item: plan.Item{ID: id}, Action: a})
	}
}

func (s *showing) begin() { s.Progress = view.View{Err: &s.lines}.Progress(s.plan) }

// tell tells of a change of the plan, by the place it has there.
func (s *showing) tell(n int, kind report.Kind, text string) {
	c := s.plan.Changes[n]
	e := report.Event{Time: time.Now(), Kind: kind, ID: c.ID, Action: c.Action, Text: text, Took: time.Second}
	if kind == report.Failed {
		e.Err, e.Text = errors.New(text), ""
	}
	s.Event(e)
}

func (s *showing) want(t *testing.T, want string) {
	t.Helper()
	synctest.Wait() // for what a timer has begun to write
	if d := cmp.Diff(want, s.lines.take()); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

// A wait is told when it begins, when its cause is another, and when it ends.
func TestWaitsAreToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s showing
		s.add(plan.Create, 1, "ready", "nodes")
		s.begin()
		for _, text := range []string{"1 of 5 are ready", "2 of 5 are ready", "the API is away", "2 of 5 are ready", "the API is away", "2 of 5 are ready"} {
			s.tell(0, report.Waiting, text)
			time.Sleep(50 * time.Second)
		}
		time.Sleep(time.Minute)
		s.tell(0, report.Done, "")
		s.Close()
		s.want(t, `    0.0s  n1/ready:nodes  waiting: 1 of 5 are ready
  100.0s  n1/ready:nodes  waiting: the API is away
  310.0s  n1/ready:nodes  waiting: 2 of 5 are ready
  360.0s  n1/ready:nodes  created (1s)
`)
	})
}

// While hosts become ready one after the other, only a new reason gets a line.
func TestShrinkingWaitIsPrintedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s showing
		s.add(plan.Create, 1, "ready", "nodes")
		s.begin()
		for _, text := range []string{"a is down; b is down", "a is down; b boots", "b boots"} {
			s.tell(0, report.Waiting, text)
			time.Sleep(time.Second)
		}
		s.tell(0, report.Done, "")
		s.Close()
		s.want(t, `    0.0s  n1/ready:nodes  waiting: a is down; b is down
    1.0s  n1/ready:nodes  waiting: a is down; b boots
    3.0s  n1/ready:nodes  created (1s)
`)
	})
}

// Of many changes those that disturb nothing are told together, all others by themselves.
func TestManyChangesAreToldTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s showing
		s.add(plan.Create, 3, "unit", "a")  // 0 to 2
		s.add(plan.Restart, 3, "unit", "b") // 3 to 5
		s.add(plan.Delete, 3, "file", "/c") // 6 to 8
		s.add(plan.Create, 3, "unit", "d")  // 9 to 11
		for n := range 10 {
			s.add(plan.Create, 3, "file", fmt.Sprint("/", n)) // 12 to 41
		}
		s.begin()
		s.tell(0, report.Waiting, "to be active")
		s.tell(1, report.Waiting, "to be active")
		time.Sleep(time.Second)
		s.tell(0, report.Done, "")
		s.want(t, "") // as every start takes a moment
		time.Sleep(5 * time.Second)
		s.want(t, "    5.0s  n2/unit:a  waiting: to be active\n")
		s.tell(1, report.Done, "")
		s.tell(2, report.Done, "")
		for n := 3; n <= 8; n++ {
			s.tell(n, report.Done, "")
		}
		s.tell(9, report.Done, "")
		s.tell(10, report.Waiting, "to be active")
		s.tell(10, report.Failed, "it is broken")
		for n := 12; n <= 41; n++ {
			s.tell(n, report.Done, "")
		}
		time.Sleep(time.Minute)
		s.Close()
		s.want(t, `    6.0s  n2/unit:a  created (1s)
    6.0s  unit:a  created on 3 hosts (1s)
    6.0s  n1/unit:b  restarted (1s)
    6.0s  n2/unit:b  restarted (1s)
    6.0s  n3/unit:b  restarted (1s)
    6.0s  n1/file:/c  deleted (1s)
    6.0s  n2/file:/c  deleted (1s)
    6.0s  n3/file:/c  deleted (1s)
    6.0s  n2/unit:d  FAILED: it is broken
    6.0s  file  30 created on 3 hosts (1s)
   66.0s  unit:d  1 of 3 created on n1 (1s)
`)
	})
}

// A host that takes long is named, though what it does is told with the others.
func TestASlowHostIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s showing
		s.add(plan.Create, 50, "unit", "a")
		s.begin()
		for n := range 50 {
			s.tell(n, report.Started, "")
			if n != 6 {
				s.tell(n, report.Done, "")
			}
		}
		time.Sleep(2 * time.Minute)
		s.tell(6, report.Done, "")
		s.Close()
		s.want(t, `   60.0s  unit:a  still under way on n7
  120.0s  unit:a  created on 50 hosts (1s)
`)
	})
}

// Who stops a run sees what was done, and what ends after that one by one.
func TestAStoppedRunTellsEachChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s showing
		s.add(plan.Create, 50, "unit", "a")
		s.begin()
		s.tell(0, report.Done, "")
		s.tell(1, report.Done, "")
		s.Event(report.Event{Time: time.Now(), Kind: report.Stopping, Err: errors.New("interrupt"), Text: "nothing more is started"})
		s.tell(2, report.Done, "")
		s.Close()
		s.want(t, `    0.0s  unit:a  2 of 50 created on 2 hosts (1s)
    0.0s  interrupt: nothing more is started
    0.0s  n3/unit:a  created (1s)
`)
	})
}

// A long plan that only makes things is told in short before it is carried out.
func TestOverview(t *testing.T) {
	var s showing
	s.plan.Cluster = "c1"
	s.add(plan.Create, 2, "unit", "a")
	for n := range 20 {
		s.add(plan.Create, 2, "file", fmt.Sprint("/etc/kubernetes/", n))
	}
	s.add(plan.Update, 1, "sysctl", "net")
	var out bytes.Buffer
	if err := (view.View{Out: &out}).Overview(s.plan, "drover plan --full"); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(`n1, n2
  + unit:a
  + file:/etc/kubernetes/0, /etc/kubernetes/1, /etc/kubernetes/2, /etc/kubernetes/3, /etc/kubernetes/4 and 15 more
n1
  ~ sysctl:net

42 to create, 1 to update; 0 of 43 resources match the inventory.
`+"`drover plan --full` shows each change.\n", out.String()); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	// What is restarted or removed is told one by one, however much of it there is.
	for n := range 20 {
		s.add(plan.Restart, 3, "unit", fmt.Sprint("b", n))
	}
	out.Reset()
	if err := (view.View{Out: &out}).Overview(s.plan, "drover plan --full"); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(out.String(), "  ! unit:b"); n != 20 || !strings.Contains(out.String(), "\nn1, n2, n3\n") {
		t.Errorf("%d of 20 restarts:\n%s", n, out.String())
	}
}

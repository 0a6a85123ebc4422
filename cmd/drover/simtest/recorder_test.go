package simtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// recorder runs commands on a fleet, and writes down what they do, without what differs
// between two runs that do the same.
type recorder struct {
	fleet   *fleettest.Fleet
	out     strings.Builder
	now     map[fact]bool // what is true since the last command
	planned string        // the changes of the plan that was shown last
}

// lines are lines of a record, each with the hosts that it is true of.
type lines map[string][]string

func (l lines) add(host, line string) {
	if !slices.Contains(l[line], host) {
		l[line] = append(l[line], host)
	}
}

// String has each line once, below the hosts that it is true of. Lines are sorted; what they have
// before a tab is only for that.
func (l lines) String() string {
	parts := map[string][]string{}
	for line, hosts := range l {
		on := strings.Join(slices.Sorted(slices.Values(hosts)), " ")
		parts[on] = append(parts[on], line)
	}
	var out strings.Builder
	for _, on := range slices.Sorted(maps.Keys(parts)) {
		fmt.Fprintln(&out, on)
		for _, line := range slices.Sorted(slices.Values(parts[on])) {
			_, text, sorted := strings.Cut(line, "\t")
			if !sorted {
				text = line
			}
			fmt.Fprintln(&out, " ", text)
		}
	}
	return out.String()
}

func (r *recorder) section(title, content string) {
	if content != "" {
		fmt.Fprintf(&r.out, "\n-- %s\n%s", title, content)
	}
}

// command is a drover that works in the inventory's directory.
func (r *recorder) command(args ...string) *exec.Cmd {
	c := r.fleet.Command(drover, args...)
	c.Dir, c.Env = r.fleet.Dir, append(c.Env, "GOGC=400") // it ends before more collections would pay
	return c
}

// run runs a command, and writes down all that is recorded of it.
func (r *recorder) run(t *testing.T, args ...string) {
	t.Helper()
	r.forget()
	before, started, uids := r.now, starts(r.fleet), r.uids()
	c := r.command(append(args, "--log-format=json")...)
	var stdout, stderr bytes.Buffer
	c.Stdout, c.Stderr = &stdout, &stderr
	_ = c.Run() // its exit code is recorded
	made, problems := events(t, stderr.String())
	fmt.Fprintf(&r.out, "$ drover %s\nexit %d%s\n", strings.Join(args, " "), c.ProcessState.ExitCode(), problems)
	switch {
	case stdout.Len() == 0 || !slices.Contains(args, "json"):
	case args[0] == "plan":
		r.planned = r.plan(t, stdout.Bytes())
	default:
		r.section("output", document(t, stdout.Bytes()))
	}
	if made == r.planned && made != "" {
		made = "all of the plan, and no other\n"
	}
	r.section("changes", made)
	r.now = r.state()
	changed := difference(before, r.now)
	for unit, n := range starts(r.fleet) {
		if host, name, _ := strings.Cut(unit, " "); n > started[unit] {
			changed.add(host, fmt.Sprintf("%s 3\t! %s was started, times: %d", name, name, n-started[unit]))
		}
	}
	for name, uid := range r.uids() {
		if uids[name] != "" && uid != uids[name] {
			changed.add("cluster", "\t! the Node "+name+" is another one")
		}
	}
	r.section("what is different", changed.String())
	r.section("commands that hosts were sent", r.sent())
	r.out.WriteString("\n")
}

func (r *recorder) forget() {
	for _, h := range r.fleet.Machines() {
		h.Machine.Forget()
	}
	for _, b := range r.fleet.BigIPs {
		b.Machine.Forget()
	}
}

// sent are the commands that each host was sent, each once: how often, and in which order, depends
// on timing.
func (r *recorder) sent() string {
	out := lines{}
	for _, h := range r.fleet.Machines() {
		for _, op := range h.Machine.Ops() {
			if command := sentCommand(op); command != "drover-lock renew" { // only a slow run lasts until that
				out.add(r.name(h), command)
			}
		}
	}
	for _, b := range r.fleet.BigIPs {
		for _, op := range b.Machine.Ops() {
			out.add(b.Name, sentCommand(op))
		}
	}
	return out.String()
}

var anyID = regexp.MustCompile(`\b[0-9a-f]{40}\b`)

// sentCommand names a command without what differs from run to run. A script is named by its
// header and that of a script within it, or by the unit that it starts.
func sentCommand(op hosttest.Op) string {
	words := op.Argv
	switch {
	case op.Header().Name == "start":
		return "systemctl enable --quiet --no-reload " + op.Header().Vars["unit"]
	case words[0] == "sh":
		var names []string
		for h := op.Header(); h.Name != ""; h = hosttest.ReadHeader(h.Vars["nested"]) {
			names = append(names, "drover "+h.Name)
		}
		return strings.Join(names, ", ")
	case words[0] == "sysctl", words[0] == "drover-write-files", len(words) > 1 && strings.HasPrefix(words[1], "/"):
		return words[0]
	case strings.HasPrefix(words[0], "drover-"):
		words = words[:min(2, len(words))]
	}
	return strings.Join(words, " ")
}

// events are how each change ended, and how many warnings and errors there were. Their texts are
// only in the test's log.
func events(t *testing.T, text string) (changed, problems string) {
	t.Helper()
	changes, count := lines{}, map[string]int{}
	for line := range strings.Lines(text) {
		var e struct{ Kind, Host, ID, Action, Text, Error string }
		if json.Unmarshal([]byte(line), &e) != nil {
			continue // not an event
		}
		_, what, _ := strings.Cut(e.ID, "/")
		switch e.Kind {
		case "done":
			changes.add(e.Host, e.Action+" "+what)
		case "failed", "skipped", "left", "cut":
			changes.add(e.Host, e.Kind+": "+e.Action+" "+what)
		case "warning", "error":
			t.Log(e.Kind, e.Text, e.Error)
			count[e.Kind]++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(count)) {
		problems += fmt.Sprintf(", %ss: %d", kind, count[kind])
	}
	return changes.String(), problems
}

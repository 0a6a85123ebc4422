package simtest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// fact is a line that is true of a host.
type fact struct{ host, text string }

// about is what two facts about the same thing have in common.
func (f fact) about() string {
	words := strings.Fields(f.text)
	return strings.Join(words[:min(3, len(words))], " ")
}

// state is all that is true of the fleet, without what differs between two fleets.
func (r *recorder) state() map[fact]bool {
	out := map[fact]bool{}
	note := func(host string, texts ...string) {
		for _, text := range texts {
			out[fact{host, text}] = true
		}
	}
	for _, h := range r.fleet.Machines() {
		for _, line := range h.Holds() {
			note(r.name(h), strings.Replace(line, " root:root", "", 1)) // goes without saying
		}
		note(r.name(h), remembered(h)...)
	}
	note("cluster", r.fleet.Objects()...)
	for _, name := range r.fleet.EtcdMembers() {
		note("cluster", "etcd member "+name)
	}
	if changes := r.fleet.EtcdChanges(); len(changes) > 0 {
		note("cluster", "etcd's changes: "+strings.Join(changes, ", "))
	}
	note("cluster", fmt.Sprintf("etcd's snapshots: %d", snapshots(r.fleet)))
	for _, b := range r.fleet.BigIPs {
		for _, line := range b.Config() {
			note(b.Name, anyID.ReplaceAllString(line, "…"))
		}
	}
	return out
}

// uids are those of the Nodes.
func (r *recorder) uids() map[string]string {
	out := map[string]string{}
	for name := range r.fleet.Nodes() {
		out[name] = r.fleet.UID("Node", name)
	}
	return out
}

// name is that of a machine; with its address when another one has its name now.
func (r *recorder) name(h *fleettest.Host) string {
	if r.fleet.Host(h.Name) != h {
		return h.Name + "@" + h.Address
	}
	return h.Name
}

// remembered is what a master keeps of runs that have ended.
func remembered(h *fleettest.Host) []string {
	type machine struct {
		Name, Address string
		Reset         bool
	}
	var out []string
	files := h.Machine.State().Files
	for name, file := range files {
		if strings.HasPrefix(name, "/var/lib/drover/lock/") && !strings.Contains(file.Content, "released=1\n") {
			out = append(out, "still holds the lock of a run")
		}
	}
	for line := range strings.Lines(files["/var/lib/drover/history/runs.jsonl"].Content) {
		var run struct {
			Epoch            int
			Command, Outcome string
			Changes          map[string]int
			Gone, Leaving    []machine
		}
		if json.Unmarshal([]byte(line), &run) != nil || run.Outcome == "begun" {
			continue
		}
		// They are in the order in which their resets have ended.
		slices.SortFunc(run.Gone, func(a, b machine) int { return strings.Compare(a.Name, b.Name) })
		out = append(out, fmt.Sprintf("remembers run %d: %s, %s %v, gone: %+v, leaving: %+v",
			run.Epoch, run.Command, run.Outcome, run.Changes, run.Gone, run.Leaving))
	}
	return out
}

// difference lists what a command made true, and what is true no longer. It leaves out what follows
// from another line: what was in a directory that is gone, and the directories of new files. Of a host
// that was empty it lists only what no other host had before, and counts the rest.
func difference(before, after map[fact]bool) lines {
	out, had, common := lines{}, map[string]int{}, map[string]bool{}
	for f := range before {
		had[f.host]++
		common[f.text] = common[f.text] || after[f]
	}
	var gone, made []fact
	for f := range before {
		if !after[f] {
			gone = append(gone, f)
		}
	}
	like := map[string]int{}
	for f := range after {
		switch {
		case before[f]:
		case had[f.host] < 10 && common[f.text]:
			like[f.host]++
		default:
			made = append(made, f)
		}
	}
	for _, f := range gone {
		if !slices.ContainsFunc(gone, func(dir fact) bool { return below(f, dir) }) {
			out.add(f.host, f.about()+" 1\t- "+f.text)
		}
	}
	for _, f := range made {
		if !strings.HasSuffix(f.text, " directory 0755") || !slices.ContainsFunc(made, func(in fact) bool { return below(in, f) }) {
			out.add(f.host, f.about()+" 2\t+ "+f.text)
		}
	}
	for host, n := range like {
		out.add(host, fmt.Sprintf("\t+ %d things as on other hosts", n))
	}
	return out
}

// below reports whether a file is in a directory.
func below(f, dir fact) bool {
	name, _, isDir := strings.Cut(dir.text, " directory ")
	return isDir && f.host == dir.host && strings.HasPrefix(f.text, name+"/")
}

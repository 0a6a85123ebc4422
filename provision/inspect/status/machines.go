package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/health"
	"github.com/droverctl/drover/provision/listing"
)

// This file finds what is wrong with the machines below the units, and what could not be looked at.

// checkMachine runs the checks of the preflight that the probe of a host can answer, and notes in out those that fail.
func (o *Observation) checkMachine(h inventory.Host, out *HostStatus) {
	running := o.State.Probes[h.Name].Running
	disks := preflight.Unwritable(o.Cluster, h, running.Vitals)
	for _, f := range running.Foreign.Faults(o.Cluster) { // directories with disks of their own
		if _, waived := o.Cluster.Preflight.Waiver(f.Check, h.Name); f.Check == "read-only" && !waived {
			disks = append(disks, diag.Problem{Code: f.Check, Summary: f.Summary, Fix: f.Fix})
		}
	}
	serves := out.unit(manifests.EtcdUnit).Works() && out.unit(manifests.APIServerUnit).Works()
	for i, p := range slices.Concat(disks, preflight.Unfit(o.Cluster, h, running.Vitals)) {
		rank, what := harmHost, p.Summary
		if i < len(disks) {
			what = "a disk takes no writes: " + what
			if p.Code != "read-only" {
				what = "a disk is full: " + p.Summary
			}
		}
		if h.Role == inventory.RoleMaster && (i < len(disks) || !serves) { // an etcd without a disk runs now and then
			rank = harmCause
		}
		out.failures.add(rank, p.Fix, "%s: %s (%s)", h.Name, what, p.Code)
		if !slices.Contains(out.FailedChecks, p.Code) {
			out.FailedChecks = append(out.FailedChecks, p.Code)
		}
	}
}

// notePressures notes the pressure conditions of the hosts' Nodes.
func notePressures(ctx context.Context, access *cluster.Client, hosts []HostStatus) (ps problems) {
	pressures, err := access.Pressures(ctx)
	for i, h := range hosts {
		hosts[i].Node.Pressures = pressures[h.Name]
	}
	ps.unknown("whether nodes are under pressure", err)
	return ps
}

// pressureProblems describes the pressure conditions of a host's Node.
func (h HostStatus) pressureProblems() (ps problems) {
	relief := map[string]string{
		"DiskPressure":   "make room on its disks (`df -h` and `df -i` show them)",
		"MemoryPressure": "free memory there, or give it more",
		"PIDPressure":    "end what starts so many processes there",
	}
	for _, condition := range h.Node.Pressures {
		ps.add(harmHost, relief[condition]+"; the condition ends some minutes after that, or at once with `sudo systemctl restart kubelet.service` there",
			"%s: the node has %s, so it evicts pods and refuses new ones", h.Name, condition)
	}
	return ps
}

const askAgain = "mend that; `drover status` asks again"

// unknown adds that something could not be looked at, unless err is nil.
func (ps *problems) unknown(what string, err error) {
	if err != nil {
		ps.adopt(harmLater, askAgain, fmt.Sprintf("%s is not known: %v", what, err))
	}
}

// unseen returns the questions of the observation that failed, and those that a setting rules out.
func (o *Observation) unseen(s Status) (failed problems, ruledOut []string) {
	if s.API.OK && s.Etcd.OK { // otherwise that is the reason
		for _, why := range o.Unseen {
			failed.adopt(harmLater, askAgain, why)
		}
		failed.unknown("the state of the BGP passwords", o.State.API.PeersErr)
	}
	var unasked alike
	for _, h := range s.Hosts {
		if h.Unreachable != "" {
			continue
		}
		running := o.State.Probes[h.Name].Running
		if running.Vitals == nil {
			failed.unknown(h.Name+": the state of its disks, clock and address", cmp.Or(running.VitalsErr, errors.New("its probe did not tell")))
		}
		var units alike
		for _, unit := range health.Units() {
			switch a := running.Answers[unit]; a.Verdict {
			case health.Unknown:
				failed.unknown(h.Name+": whether "+unit+" answers", errors.New(strings.TrimPrefix(a.Text, h.Name+": ")))
			case health.Unasked:
				units.add(unit, a.Text)
			}
		}
		for _, line := range units.lines() {
			unasked.add(h.Name, line)
		}
	}
	return failed, unasked.lines()
}

// alike gathers the names of which the same is said.
type alike struct {
	order []string
	names map[string][]string
}

func (a *alike) add(name, text string) {
	if a.names == nil {
		a.names = map[string][]string{}
	}
	if a.names[text] == nil {
		a.order = append(a.order, text)
	}
	a.names[text] = append(a.names[text], name)
}

// lines returns "NAMES: TEXT" for each text.
func (a *alike) lines() (lines []string) {
	for _, text := range a.order {
		lines = append(lines, listing.Short(a.names[text], maxCauses)+": "+text)
	}
	return lines
}

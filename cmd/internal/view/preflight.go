package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// factsJSON is the output of `drover facts -o json`.
type factsJSON struct {
	SchemaVersion int               `json:"schema_version"`
	Cluster       string            `json:"cluster"`
	Hosts         []readiness.Facts `json:"hosts"`
	Unreachable   map[string]string `json:"away"` // unreachable hosts, with the reason
}

// Facts shows the system information gathered from the hosts. The text format is only a summary.
func (v View) Facts(s readiness.Survey, f Format) error {
	if f == JSON {
		return v.json(factsJSON{1, s.Cluster.Name, s.Facts, reasons(s.Unreachable)})
	}
	rows := []string{"HOST\tSYSTEM\tKERNEL\tCPUS\tMEMORY\tDISK FREE\tCLOCK\tLOGIN\tDROVER"}
	for _, h := range s.Facts {
		login := h.Login
		if h.Sudo {
			login += " (sudo)"
		}
		rows = append(rows, fmt.Sprintf("%s\t%s %s\t%s %s\t%d\t%s\t%s\t%s\t%s\t%s", h.Host, h.OS.ID, h.OS.Version, h.Kernel, h.Arch,
			h.CPUs, gibibytes(h.Memory), leastFree(h), offset(h.Clock.Offset, h.Clock.Error), login, membership(h)))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Unreachable)) {
		rows = append(rows, name+"\tUNREACHABLE")
	}
	var b strings.Builder
	table(&b, rows)
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// reasons converts the errors of unreachable hosts to strings, for JSON.
func reasons(away map[string]error) map[string]string {
	m := map[string]string{}
	for name, err := range away {
		m[name] = err.Error()
	}
	return m
}

// leastFree formats the free space and mount point of the file system in h.Disks that has the least free space.
func leastFree(h readiness.Facts) string {
	if len(h.Disks) == 0 {
		return "-"
	}
	d := h.Disks[0]
	for _, o := range h.Disks {
		if o.Free < d.Free {
			d = o
		}
	}
	return fmt.Sprintf("%s (%s)", gibibytes(d.Free), d.Mount)
}

func gibibytes(n int64) string { return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30)) }

// offset formats the offset d of a host's clock, with the uncertainty e of the measurement.
func offset(d, e time.Duration) string {
	return fmt.Sprintf("%+.3f ± %.3f s", d.Seconds(), e.Seconds())
}

// membership returns the DROVER column: "member" if the host belongs to a drover cluster, "begun" if drover has
// written to the host but it is no member, and "-" otherwise.
func membership(h readiness.Facts) string {
	switch {
	case h.Drover.Member:
		return "member"
	case h.Drover.Began:
		return "begun"
	}
	return "-"
}

// preflightJSON is the output of `drover preflight -o json`.
type preflightJSON struct {
	SchemaVersion int               `json:"schema_version"`
	Cluster       string            `json:"cluster"`
	Hosts         []string          `json:"hosts"` // hosts that were checked
	Unreachable   map[string]string `json:"away"`
	Findings      []finding         `json:"findings"` // problems of the hosts
	Capacity      []capacityJSON    `json:"capacity"` // capacity checks that new hosts do not pass
}

// Preflight shows the problems that `drover preflight` found on the hosts, and a summary line.
func (v View) Preflight(s readiness.Survey, found diag.Problems, f Format) error {
	if f == JSON {
		doc := preflightJSON{
			SchemaVersion: 1, Cluster: s.Cluster.Name, Hosts: []string{}, Unreachable: reasons(s.Unreachable),
			Findings: findingsJSON(found), Capacity: capacityChecksJSON(s.Capacity),
		}
		for _, h := range s.Facts {
			doc.Hosts = append(doc.Hosts, h.Host)
		}
		return v.json(doc)
	}
	text, judged := problemsText(found), readiness.CapacityProblems(s.Capacity)
	if len(judged) > 0 {
		text += headed(readiness.CapacityHeading, judged)
	}
	if text != "" {
		text += "\n"
	}
	return v.Line(strings.TrimPrefix(text, "\n") + verdictOf(s, slices.Concat(found, judged)))
}

// verdictOf returns the summary line. A waived problem is one that the inventory accepts.
func verdictOf(s readiness.Survey, found diag.Problems) string {
	outcomes := map[string]int{}
	for _, p := range found {
		outcomes[outcome(p)]++
	}
	text := fmt.Sprintf("cluster %s: %s: %d FAIL, %d WARN, %d waived", s.Cluster.Name, listing.Count(len(s.Facts), "host"),
		outcomes["FAIL"], outcomes["WARN"], outcomes["waived"])
	if len(s.Unreachable) > 0 {
		text += fmt.Sprintf("; %s could not be asked: %s", listing.Count(len(s.Unreachable), "host"), listed(slices.Sorted(maps.Keys(s.Unreachable))))
	} else if !found.HasErrors() {
		text += "; nothing stands in the way"
	}
	return text
}

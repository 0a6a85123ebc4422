package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/plan/report"
)

// This file renders problems: mistakes in the inventory, and the findings of checks on hosts. The inventory can
// waive (accept) a finding; Waived then has the reason. A problem stops a run if it is an error and not waived.

// Problems shows problems with their positions in the inventory.
func (v View) Problems(ps diag.Problems) {
	for _, p := range ps {
		v.problem(p, p.Error())
	}
	if v.Log != LogJSON {
		var b strings.Builder
		_ = ps.Render(&b) // a strings.Builder never fails
		fmt.Fprint(v.Err, v.withInventoryFlags(b.String()))
	}
}

// Found shows the problems that a check, such as "preflight" or "capacity", found during a command such as
// apply.
func (v View) Found(check readiness.PlanCheck, ps diag.Problems) {
	for _, p := range groupProblems(ps) {
		v.problem(p.Problem, p.line(check.Name))
	}
	if len(ps) > 0 && v.Log != LogJSON {
		fmt.Fprint(v.Err, v.clean(headed(check.Heading, ps)))
	}
}

// Foretold prints, as warnings, the problems that a check finds for `drover plan`. It marks those that would make
// command, such as "apply", refuse to run.
func (v View) Foretold(command, check string, ps diag.Problems) {
	for _, p := range groupProblems(ps) {
		text := p.line(check)
		if p.Stops() {
			text = command + " would refuse this: " + text
		}
		v.Warn("%s", text)
	}
}

// problem writes a problem to the run's log as an event. The event is printed only if the log format is JSON; for
// text, the callers print their own form.
func (v View) problem(p diag.Problem, text string) {
	kind := report.Warning
	if p.Stops() {
		kind = report.Error
	}
	for _, more := range []string{p.Detail, cmp.Or(p.Waived, p.Fix)} {
		if more != "" {
			text += "; " + more
		}
	}
	v.emit(report.Event{Kind: kind, Host: p.Host, Text: v.clean(text)}, "")
}

// onHosts is a problem with all hosts that have it.
type onHosts struct {
	diag.Problem
	hosts []string
}

// groupProblems groups equal problems of several hosts.
func groupProblems(ps diag.Problems) []onHosts {
	type same struct{ outcome, code, text, detail, fix, waived string }
	var all []onHosts
	index := map[same]int{}
	for _, p := range ps {
		key := same{outcome(p), p.Code, p.Text(), p.Detail, p.Fix, p.Waived}
		i, known := index[key]
		if !known {
			i = len(all)
			index[key], all = i, append(all, onHosts{Problem: p})
		} else {
			all[i].Host = "" // it concerns several hosts
		}
		if p.Host != "" {
			all[i].hosts = append(all[i].hosts, p.Host)
		}
	}
	return all
}

// line is the problem on one line: "preflight port-taken of kube-node-1: port 179 is taken".
func (p onHosts) line(check string) string {
	name := p.Code
	if !strings.HasPrefix(name, check) {
		name = strings.TrimSpace(check + " " + name)
	}
	if len(p.hosts) > 0 {
		name = strings.TrimPrefix(name+" of "+listed(p.hosts), " of ")
	}
	return strings.TrimPrefix(name+": "+p.Text(), ": ")
}

// headed is an empty line, the heading if there is one, and the problems.
func headed(heading string, ps diag.Problems) string {
	if heading != "" {
		heading += "\n"
	}
	return "\n" + heading + problemsText(ps)
}

// problemsText is a paragraph for each problem.
func problemsText(ps diag.Problems) string {
	var b strings.Builder
	for _, p := range groupProblems(ps) {
		last := p.Advice()
		if p.Waived != "" { // the first line says "waived" already
			last = "because: " + p.Waived
		}
		lines := []string{strings.Trim(p.Code+"  "+listed(p.hosts), " "), p.Text(), p.Detail, last}
		if p.Source != "" { // quote the line of the inventory
			lines = slices.Insert(lines, 2, place(p.At)+": "+strings.TrimSpace(p.Source))
		}
		lines = slices.DeleteFunc(lines, func(l string) bool { return l == "" })
		fmt.Fprintf(&b, "%s  %s\n", outcome(p.Problem), strings.Join(lines, "\n      "))
	}
	return b.String()
}

// outcome returns the label of a problem: FAIL, WARN or waived.
func outcome(p diag.Problem) string {
	if p.Waived != "" {
		return "waived"
	}
	return severity(p)
}

// severity returns FAIL for an error and WARN for a warning, whether or not the problem is waived.
func severity(p diag.Problem) string {
	if p.Severity == diag.Warning {
		return "WARN"
	}
	return "FAIL"
}

// problem is diag.Problem in JSON.
type problem struct {
	Code     string        `json:"code"`
	Severity diag.Severity `json:"severity"`
	File     string        `json:"file,omitempty"`
	Line     int           `json:"line,omitempty"`
	Column   int           `json:"column,omitempty"`
	Host     string        `json:"host,omitempty"`
	Summary  string        `json:"summary"`
	Detail   string        `json:"detail,omitempty"`
	Fix      string        `json:"fix"`
	Source   string        `json:"source,omitempty"`
}

func problemsJSON(ps diag.Problems) []problem {
	list := make([]problem, 0, len(ps))
	for _, p := range ps {
		j := problem{
			Code: p.Code, Severity: p.Severity, Host: p.Host,
			Summary: p.Summary, Detail: p.Detail, Fix: p.Fix, Source: p.Source,
		}
		if p.At != nil {
			j.File, j.Line, j.Column = p.At.File, p.At.Start.Line, p.At.Start.Column
		}
		list = append(list, j)
	}
	return list
}

// finding is diag.Problem in a preflight's JSON.
type finding struct {
	ID       string `json:"id"`
	Host     string `json:"host"`
	Severity string `json:"severity"`
	Measured string `json:"measured"`
	Wanted   string `json:"wanted"`
	Text     string `json:"text"`
	Fix      string `json:"fix"`
	Waived   string `json:"waived,omitempty"`
	At       string `json:"at,omitempty"` // file:line:column
}

func findingsJSON(ps diag.Problems) []finding {
	list := make([]finding, 0, len(ps))
	for _, p := range ps {
		list = append(list, finding{p.Code, p.Host, severity(p), p.Measured, p.Wanted, p.Summary, p.Fix, p.Waived, place(p.At)})
	}
	return list
}

// place formats a position in the inventory, or returns "" for nil.
func place(at *diag.Range) string {
	if at == nil {
		return ""
	}
	return at.String()
}

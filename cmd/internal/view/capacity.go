package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// capacityReportJSON is the output of `drover capacity -o json`. A waiver is an entry of the inventory that accepts
// the result of a check.
type capacityReportJSON struct {
	SchemaVersion int                       `json:"schema_version"`
	Cluster       string                    `json:"cluster"`
	Tier          int                       `json:"tier"`  // depth of the checks; see tiers
	Worst         readiness.CapacityStatus  `json:"worst"` // worst status of the checks that are not waived
	Summary       readiness.CapacitySummary `json:"summary"`
	Checks        []capacityJSON            `json:"checks"`
	Problems      []problem                 `json:"problems"`         // mistakes in the waivers
	Warnings      []string                  `json:"warnings"`         // other data that is missing
	Unreachable   map[string]string         `json:"away"`             // unreachable hosts, with the reason
	Supposed      []string                  `json:"supposed"`         // what-if assumptions, such as added nodes
	Growth        *readiness.CapacityGrowth `json:"growth,omitempty"` // how many more nodes can be added
}

// Capacity prints a capacity report, which compares the cluster's resources with its requirements.
func (v View) Capacity(r readiness.CapacityReport, f Format) error {
	if f == JSON {
		return v.json(capacityReportJSON{
			SchemaVersion: 1, Cluster: r.Cluster.Name, Tier: r.Tier, Worst: readiness.CapacityWorst(r.Checks), Summary: r.Summary,
			Checks: capacityChecksJSON(r.Checks), Problems: problemsJSON(r.Notes), Warnings: list(r.Warnings), Unreachable: reasons(r.Unreachable),
			Supposed: list(r.Supposed), Growth: r.Growth,
		})
	}
	v.Problems(r.Notes)
	for _, w := range r.Warnings {
		v.Warn("%s", w)
	}
	var b strings.Builder
	s := r.Summary
	b.WriteString(supposedText(r.Supposed))
	fmt.Fprintf(&b, "cluster %s: %s, %s; profile %s; %s may be lost\n\n", r.Cluster.Name, listing.Count(s.Masters, "master"), listing.Count(s.Nodes, "node"),
		s.Profile, listing.Count(s.Tolerate, "failure domain"))
	table(&b, summaryRows(s))
	b.WriteString("\n")
	table(&b, domainRows(s))
	b.WriteString("\n")
	b.WriteString(fitText(s))
	b.WriteString(growthText(r.Growth))
	b.WriteString(checksText(r.Checks))
	fmt.Fprintf(&b, "capacity up to tier %d: %s", r.Tier, capacityCounts(r.Checks))
	return v.Line(b.String())
}

// summaryRows returns the table of addresses, BGP sessions and resources. "declared" is what the inventory's
// workload blocks request, "running" what the cluster's pods request, and "room" what is allocatable. The last two
// are omitted if they are unknown.
func summaryRows(s readiness.CapacitySummary) []string {
	a := s.Addresses
	rows := []string{
		fmt.Sprintf("pods\t%d addresses in %s, %d blocks of /%d; %d may be needed", a.Pods, a.PodCIDR, a.Blocks, a.BlockSize, a.BlocksUsed),
		fmt.Sprintf("services\t%d addresses in %s", a.Services, a.ServiceCIDR),
	}
	if s.Mesh > 0 {
		rows = append(rows, fmt.Sprintf("mesh\t%s between %s", listing.Count(s.Mesh, "BGP session"), listing.Count(s.Masters+s.Nodes, "host")))
	}
	of := func(max int) string {
		if max == 0 {
			return "" // the inventory sets no limit
		}
		return fmt.Sprintf(" of %d", max)
	}
	for _, f5 := range s.BigIPs {
		rows = append(rows, fmt.Sprintf("%s\t%d%s BGP sessions, %d%s routes", f5.Name, f5.Sessions, of(f5.MaxPeers), f5.Routes, of(f5.MaxRoutes)))
	}
	for _, f5 := range s.BigIPAddresses {
		rows = append(rows, f5.Name+"\t"+addressesText(f5))
	}
	if s.Pods > 0 {
		rows = append(rows, fmt.Sprintf("declared\t%s ask for %s CPU and %s", listing.Count(s.Pods, "pod"), cores(s.Declared.CPU), gibibytes(int64(s.Declared.Memory))))
	}
	if s.Running != nil {
		rows = append(rows, fmt.Sprintf("running\tpods ask for %s CPU and %s", cores(s.Running.CPU), gibibytes(int64(s.Running.Memory))))
	}
	if s.Allocatable != nil {
		rows = append(rows, fmt.Sprintf("room\t%s CPU and %s on %s", cores(s.Allocatable.CPU), gibibytes(int64(s.Allocatable.Memory)), listing.Count(s.Allocatable.Hosts, "host")))
	}
	return rows
}

// addressesText says how many addresses a BIG-IP has left for Services, and when they run out.
func addressesText(a readiness.CapacityBigIPAddresses) string {
	if a.Left == nil {
		return fmt.Sprintf("addresses for Services: %d; not known how many are left", a.Total)
	}
	text := fmt.Sprintf("addresses for Services: %d of %d left", *a.Left, a.Total)
	if f := a.Forecast; f != nil {
		text += fmt.Sprintf("; they run out in %s, at %s in %s",
			listing.Count(f.DaysLeft, "day"), listing.Count(f.Services, "new Service"), listing.Count(f.Days, "day"))
	}
	return text
}

// cores formats millicores as cores, without trailing zeros.
func cores(m inventory.MilliCPU) string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.2f", float64(m)/1000), "0"), ".")
}

// domainRows returns the table of hosts and allocatable resources per failure domain.
func domainRows(s readiness.CapacitySummary) []string {
	rows := []string{"FAILURE DOMAIN\tMASTERS\tNODES\tCPU\tMEMORY"}
	for _, d := range s.Domains {
		name, cpu, memory := d.Name, "-", "-"
		if name == "" {
			name = "(none)"
		}
		if d.Allocatable != nil {
			cpu, memory = cores(d.Allocatable.CPU), gibibytes(int64(d.Allocatable.Memory))
		}
		rows = append(rows, fmt.Sprintf("%s\t%d\t%d\t%s\t%s", name, d.Masters, d.Nodes, cpu, memory))
	}
	return rows
}

// checksText formats each passing check as a line, and each other check as a paragraph.
func checksText(checks []readiness.CapacityCheck) string {
	var b strings.Builder
	rows := []string{}
	for _, c := range checks {
		if c.Status == readiness.CapacityPass {
			rows = append(rows, fmt.Sprintf("PASS\t%s\t%s\t(threshold: %s)", c.ID, c.Measured, c.Threshold))
		}
	}
	if len(rows) > 0 {
		table(&b, rows)
		b.WriteString("\n")
	}
	if text := problemsText(readiness.CapacityProblems(checks)); text != "" {
		b.WriteString(text + "\n")
	}
	return b.String()
}

// capacityChecksJSON adds to each check its position in the inventory, as text.
func capacityChecksJSON(checks []readiness.CapacityCheck) []capacityJSON {
	out := []capacityJSON{}
	for _, check := range checks {
		out = append(out, capacityJSON{check, place(check.At)})
	}
	return out
}

type checksJSON struct {
	SchemaVersion int                      `json:"schema_version"`
	Checks        []readiness.CapacityRule `json:"checks"`
}

// CapacityChecks prints the documentation of the capacity checks, by tier.
func (v View) CapacityChecks(rules []readiness.CapacityRule, f Format) error {
	if f == JSON {
		return v.json(checksJSON{1, rules})
	}
	var b strings.Builder
	for i, r := range rules {
		if i == 0 || r.Tier != rules[i-1].Tier {
			fmt.Fprintf(&b, "tier %d: %s\n\n", r.Tier, tiers[r.Tier])
		}
		fmt.Fprintf(&b, "%s\n  judges     %s\n  formula    %s\n  threshold  %s\n  source     %s\n  example    %s\n",
			r.ID, r.Judges, r.Formula, r.Threshold, r.Source, r.Example)
		if r.Unit != "" {
			fmt.Fprintf(&b, "  settable   %s, in %s\n", strings.Join(r.Settable, " and "), r.Unit)
		}
		b.WriteString("\n")
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// tiers describes the input of each tier of the capacity checks. A tier is a level of depth: 0 needs only the
// inventory, 1 adds facts of the hosts and the pods' requests, and 2 adds measurements.
var tiers = []string{"the inventory alone", "what the hosts are, and what the cluster's pods ask for", "measurements on the hosts"}

// capacityCounts counts the checks by status, as in "12 PASS, 1 WARN, 0 FAIL".
func capacityCounts(checks []readiness.CapacityCheck) string {
	counts, waived := map[readiness.CapacityStatus]int{}, 0
	for _, c := range checks {
		counts[c.Status]++
		if c.Waived != nil {
			waived++
		}
	}
	text := fmt.Sprintf("%d PASS, %d WARN, %d FAIL", counts[readiness.CapacityPass], counts[readiness.CapacityWarn], counts[readiness.CapacityFail])
	if waived > 0 {
		text += fmt.Sprintf(" (%d waived)", waived)
	}
	return text
}

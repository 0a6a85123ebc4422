package view

import (
	"embed"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// This file renders the report of `drover capacity` as an HTML page. The report compares the cluster's resources
// with its requirements. The inventory can waive a check, which means to accept its result.

// capacityFiles holds the HTML templates of the page. Each file defines the template of the same name.
//
//go:embed capacitypage/*.html
var capacityFiles embed.FS

// Made records when and by which version of drover a page was generated.
type Made struct {
	At      time.Time
	Version string
}

// capacityPage is the data of the HTML template, with one field per section.
type capacityPage struct {
	Made
	Cluster, TierText, Counts string // the cluster's name; Tier in words; the checks counted by status
	// Tier is the depth of the checks: 0 uses only the inventory, 1 adds facts of the hosts and the pods' requests,
	// and 2 adds measurements.
	Tier     int
	Verdict  capacityVerdict
	Supposed []string // what-if assumptions, such as added nodes
	Unknown  []note   // data that the report lacks
	Summary  []fact
	// Fits is the simulated scheduling of pods on all hosts. Headroom is the same after the worst loss of failure
	// domains that the cluster must tolerate.
	Fits, Headroom []placedGroup
	Domains        domainSection
	Growth         growthSection // how many more nodes can be added
	Checks         []checkCard
}

// capacityVerdict is the overall result: the worst status of the checks that are not waived, and a sentence on it.
type capacityVerdict struct {
	Status readiness.CapacityStatus
	Text   string
}

// note is a limitation of the report. On is the host or file position that it concerns, and may be empty.
type note struct{ On, Text, Fix string }

// fact is a row of the summary section.
type fact struct {
	Name, Text string
	Bars       []bar
}

// checkCard is the result of a check, with all subjects (hosts or BIG-IPs) that have the same result.
type checkCard struct {
	readiness.CapacityCheck
	// On lists the subjects. At is the position of the checked setting in the inventory; it is empty if there are
	// several subjects.
	On, At string
}

// Bad reports whether the check did not pass.
func (c checkCard) Bad() bool { return c.Status != readiness.CapacityPass }

// CapacityHTML writes a capacity report as a self-contained HTML page.
func (v View) CapacityHTML(r readiness.CapacityReport, made Made) error {
	t, err := template.ParseFS(capacityFiles, "capacitypage/*.html")
	if err != nil {
		return err
	}
	var b strings.Builder // buffered, because a truncated page would seem complete
	if err := t.ExecuteTemplate(&b, "page", v.capacityPage(r, made)); err != nil {
		return err
	}
	_, err = fmt.Fprint(v.Out, b.String())
	return err
}

func (v View) capacityPage(r readiness.CapacityReport, made Made) capacityPage {
	return capacityPage{
		Made: made, Cluster: r.Cluster.Name, Tier: r.Tier, TierText: tiersText(r.Tier), Counts: capacityCounts(r.Checks),
		Verdict: judgement(r), Supposed: v.cleanAll(r.Supposed), Unknown: v.unknown(r), Summary: facts(r.Summary),
		Fits: v.fits(r), Headroom: v.headroom(r), Domains: domainsOf(r), Growth: v.growth(r.Growth), Checks: v.checkCards(r.Checks),
	}
}

// tiersText describes the data that the checks up to a tier use.
func tiersText(tier int) string {
	if tier == 0 {
		return tiers[0]
	}
	return "the inventory, " + strings.Join(tiers[1:tier+1], ", and ")
}

// cleanAll removes secrets and control characters from each text.
func (v View) cleanAll(texts []string) []string {
	var out []string
	for _, text := range texts {
		out = append(out, v.clean(text))
	}
	return out
}

// judgement returns the overall result. It says so if data was missing or the report rests on assumptions.
func judgement(r readiness.CapacityReport) capacityVerdict {
	counts := map[readiness.CapacityStatus]int{}
	for _, c := range r.Checks {
		if c.Waived == nil {
			counts[c.Status]++
		}
	}
	out := capacityVerdict{Status: readiness.CapacityWorst(r.Checks)}
	switch n := counts[out.Status]; {
	case out.Status == readiness.CapacityFail && n == 1:
		out.Text = "The cluster cannot hold what it must: 1 check fails."
	case out.Status == readiness.CapacityFail:
		out.Text = fmt.Sprintf("The cluster cannot hold what it must: %d checks fail.", n)
	case out.Status == readiness.CapacityWarn && n == 1:
		out.Text = "Nothing fails that is not waived; 1 check warns."
	case out.Status == readiness.CapacityWarn:
		out.Text = fmt.Sprintf("Nothing fails that is not waived; %d checks warn.", n)
	case slices.ContainsFunc(r.Checks, func(c readiness.CapacityCheck) bool { return c.Waived != nil }):
		out.Text = "But for what is waived, the cluster can hold what it must, by every check that was made."
	default:
		out.Text = "The cluster can hold what it must, by every check that was made."
	}
	if len(r.Supposed) > 0 { // mention the assumptions, because the result may be quoted on its own
		out.Text = "Supposed: " + strings.ToLower(out.Text[:1]) + out.Text[1:]
	}
	if n := len(r.Unreachable); n > 0 {
		out.Text += fmt.Sprintf(" The report is incomplete: %s could not be asked.", listing.Count(n, "host"))
	} else if len(r.Warnings) > 0 {
		out.Text += " The report is incomplete."
	}
	return out
}

// unknown lists what the report lacks: unreachable hosts and other missing data (Warnings). It also lists
// mistakes in the inventory's waivers (Notes).
func (v View) unknown(r readiness.CapacityReport) []note {
	var notes []note
	for _, name := range slices.Sorted(maps.Keys(r.Unreachable)) {
		notes = append(notes, note{On: name, Text: "could not be asked: " + v.clean(r.Unreachable[name].Error())})
	}
	for _, w := range r.Warnings {
		notes = append(notes, note{Text: v.clean(w)})
	}
	for _, p := range r.Notes {
		text := p.Summary
		if p.Detail != "" {
			text += ": " + p.Detail
		}
		notes = append(notes, note{On: place(p.At), Text: v.clean(text), Fix: v.clean(p.Fix)})
	}
	return notes
}

// facts returns the rows of the summary section. Declared workloads are those in the inventory; "what runs" are the
// pods in the cluster.
func facts(s readiness.CapacitySummary) []fact {
	a := s.Addresses
	all := []fact{
		{Name: "Hosts", Text: fmt.Sprintf("%s and %s in %s, of which %d may be lost; profile %s",
			listing.Count(s.Masters, "master"), listing.Count(s.Nodes, "node"), domainsText(s.Domains), s.Tolerate, s.Profile)},
		{Name: "Pod addresses", Text: fmt.Sprintf("%d addresses in %s", a.Pods, a.PodCIDR),
			Bars: bars(limited(fmt.Sprintf("Blocks of /%d", a.BlockSize), a.BlocksUsed, a.Blocks, "may be needed"))},
		{Name: "Service addresses", Text: fmt.Sprintf("%d addresses in %s", a.Services, a.ServiceCIDR)},
	}
	if s.Mesh > 0 {
		all = append(all, fact{Name: "BGP mesh", Text: fmt.Sprintf("%s between %s", listing.Count(s.Mesh, "session"), listing.Count(s.Masters+s.Nodes, "host"))})
	}
	for _, f5 := range s.BigIPs {
		all = append(all, fact{Name: "BIG-IP " + f5.Name, Text: peeringText(f5), Bars: bars(
			limited("BGP sessions", int64(f5.Sessions), int64(f5.MaxPeers), "are needed"),
			limited("Routes", f5.Routes, int64(f5.MaxRoutes), "may be needed"),
		)})
	}
	for _, f5 := range s.BigIPAddresses {
		all = append(all, fact{Name: "BIG-IP " + f5.Name, Text: addressesText(f5)})
	}
	if s.Pods > 0 {
		all = append(all, asking("Declared workloads", listing.Count(s.Pods, "pod")+" ask", s.Declared, s.Allocatable))
	}
	if s.Running != nil {
		all = append(all, asking("What runs", "pods that are not a DaemonSet's ask", *s.Running, s.Allocatable))
	}
	room := fact{Name: "Room for pods", Text: "not known: no host that takes ordinary pods was probed"}
	if s.Allocatable != nil {
		room.Text = fmt.Sprintf("%s on %s, without what DaemonSets ask for", roomText(*s.Allocatable), listing.Count(s.Allocatable.Hosts, "host"))
	}
	return append(all, room)
}

// domainsText counts the named failure domains, and the hosts without one.
func domainsText(domains []readiness.CapacityDomain) string {
	n, unassigned := len(domains), 0
	for _, d := range domains {
		if d.Name == "" {
			n, unassigned = n-1, d.Masters+d.Nodes
		}
	}
	text := listing.Count(n, "failure domain")
	if unassigned > 0 {
		text += fmt.Sprintf(" (and %s without a failure domain)", listing.Count(unassigned, "host"))
	}
	return text
}

// peeringText describes the counts of a BIG-IP that have no limit, and therefore no bar.
func peeringText(f5 readiness.CapacityPeering) string {
	var parts []string
	if f5.MaxPeers == 0 {
		parts = append(parts, listing.Count(f5.Sessions, "BGP session")+" (the inventory sets no limit)")
	}
	if f5.MaxRoutes == 0 {
		parts = append(parts, listing.Count(int(f5.Routes), "route")+" (the inventory sets no limit)")
	}
	return strings.Join(parts, "; ")
}

// asking returns a row with the pods' requests, and bars against the allocatable resources if those are
// known.
func asking(name, subject string, asks readiness.CapacityRoom, room *readiness.CapacityRoom) fact {
	f := fact{Name: name, Text: fmt.Sprintf("%s for %s", subject, roomText(asks))}
	if room != nil {
		f.Bars = bars(
			amountBar("CPU", int64(asks.CPU), int64(room.CPU), cpuText),
			amountBar("Memory", int64(asks.Memory), int64(room.Memory), gibibytes),
		)
	}
	return f
}

func roomText(r readiness.CapacityRoom) string {
	return cores(r.CPU) + " CPU and " + gibibytes(int64(r.Memory))
}

func cpuText(milli int64) string { return cores(inventory.MilliCPU(milli)) }

// checkCards returns the checks, worst first. Equal results of several hosts share a card.
func (v View) checkCards(checks []readiness.CapacityCheck) []checkCard {
	type same struct{ status, id, measured, threshold, formula, fix, waived string }
	var cards []checkCard
	at := map[same]int{}
	for _, c := range checks {
		key := same{string(c.Status), c.ID, c.Measured, c.Threshold, c.Formula, c.Fix, ""}
		if c.Waived != nil {
			key.waived = c.Waived.Until + c.Waived.Reason
		}
		i, ok := at[key]
		if !ok {
			i = len(cards)
			at[key] = i
			cards = append(cards, v.checkCard(c))
			continue
		}
		cards[i].On, cards[i].At = cards[i].On+", "+v.clean(c.Subject), ""
	}
	// Within each status, waived checks come last.
	order := func(c checkCard) int {
		rank := slices.Index([]readiness.CapacityStatus{readiness.CapacityFail, readiness.CapacityWarn, readiness.CapacityPass}, c.Status) * 2
		if c.Waived != nil {
			rank++
		}
		return rank
	}
	slices.SortStableFunc(cards, func(a, b checkCard) int { return order(a) - order(b) })
	return cards
}

// checkCard returns the card of one check, with secrets and control characters removed from its texts.
func (v View) checkCard(c readiness.CapacityCheck) checkCard {
	card := checkCard{CapacityCheck: c, On: v.clean(c.Subject), At: place(c.At)}
	for _, text := range []*string{&card.Measured, &card.Threshold, &card.Formula, &card.Source, &card.Fix} {
		*text = v.clean(*text)
	}
	return card
}

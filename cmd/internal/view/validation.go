package view

import (
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// Validation is the result of `drover validate`.
type Validation struct {
	Cluster  *inventory.Cluster // nil if the inventory could not be loaded
	Problems diag.Problems
	Capacity []readiness.CapacityCheck
	Notices  []string // they change no exit code
}

type validationJSON struct {
	SchemaVersion int                      `json:"schema_version"`
	Cluster       string                   `json:"cluster,omitempty"`
	Valid         bool                     `json:"valid"` // ignores the results of capacity checks
	Problems      []problem                `json:"problems"`
	Capacity      []capacityJSON           `json:"capacity"`
	Worst         readiness.CapacityStatus `json:"capacity_worst,omitempty"`
	Notices       []string                 `json:"notices,omitempty"`
}

// capacityJSON is a capacity check with its position in the inventory, in the format used for problems.
type capacityJSON struct {
	readiness.CapacityCheck
	At string `json:"at,omitempty"` // file:line:column
}

// Validation prints the result of `drover validate`. In text format, problems go to v.Err and the verdict to
// v.Out.
func (v View) Validation(found Validation, f Format) error {
	if f == JSON {
		return v.json(validationDocument(found))
	}
	problems := append(diag.Problems{}, found.Problems...)
	if found.Cluster != nil {
		// Checks that did not pass become problems. Quote adds the inventory's source line to each.
		judged := readiness.CapacityProblems(found.Capacity)
		found.Cluster.Quote(judged)
		for _, p := range groupProblems(judged) {
			p.Summary = p.line("capacity")
			problems = append(problems, p.Problem)
		}
	}
	v.Problems(problems)
	if found.Cluster == nil || found.Problems.HasErrors() {
		return nil
	}
	for _, notice := range found.Notices {
		fmt.Fprintln(v.Err, "notice:", notice)
	}
	if len(problems)+len(found.Notices) > 0 { // a line between messages and the verdict, on a terminal that shows both
		fmt.Fprintln(v.Err)
	}
	return v.Line(verdict(found))
}

// verdict returns the summary line for a valid inventory.
func verdict(found Validation) string {
	c := found.Cluster
	return fmt.Sprintf("cluster %s: %s, %s, %s; the inventory is valid; capacity: %s",
		c.Name, listing.Count(len(c.KubeMasters), "master"), listing.Count(len(c.KubeNodes), "node"), listing.Count(len(c.BigIPs), "BIG-IP"), capacityCounts(found.Capacity))
}

func validationDocument(found Validation) validationJSON {
	doc := validationJSON{
		SchemaVersion: 1, Valid: !found.Problems.HasErrors(),
		Problems: problemsJSON(found.Problems), Capacity: []capacityJSON{}, Notices: found.Notices,
	}
	if found.Cluster == nil {
		return doc
	}
	doc.Cluster, doc.Worst = found.Cluster.Name, readiness.CapacityWorst(found.Capacity)
	doc.Capacity = capacityChecksJSON(found.Capacity)
	return doc
}

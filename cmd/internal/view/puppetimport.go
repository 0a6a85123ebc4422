package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/inspect/discover"
	"github.com/droverctl/drover/provision/listing"
)

// PuppetImport is the result of `drover inventory import puppetdb`, which writes the hosts that PuppetDB knows to
// an inventory file. A row is the block of one host in that file.
type PuppetImport struct {
	File             string
	Found            discover.Import // the rows, their changes since the last import, and notes about hosts
	Changed, Written bool            // the new content differs from the file's; the file was written
}

type puppetImportJSON struct {
	SchemaVersion int                     `json:"schema_version"`
	File          string                  `json:"file"`
	Changed       bool                    `json:"changed"` // the content of the file changes, or would
	Written       bool                    `json:"written"`
	Rows          int                     `json:"rows"`
	Changes       []discover.ImportChange `json:"changes"`
	Notes         []discover.ImportNote   `json:"notes"`
}

// PuppetImport prints the changed rows on standard output, and messages about hosts on standard error.
func (v View) PuppetImport(i PuppetImport, f Format) error {
	if f == JSON {
		return v.json(puppetImportJSON{
			SchemaVersion: 1, File: i.File, Changed: i.Changed, Written: i.Written, Rows: len(i.Found.Rows),
			Changes: list(i.Found.Changes), Notes: list(i.Found.Notes),
		})
	}
	for _, n := range i.Found.Notes {
		subject := n.Certname
		if n.Host != "" && n.Host != n.Certname {
			subject = fmt.Sprintf("%s (%s)", n.Host, n.Certname)
		}
		text := fmt.Sprintf("%s: %s", v.inline(subject), v.inline(n.Text))
		if discover.ImportSettled(n) { // the note needs no action from the operator
			v.Note(text)
		} else {
			v.Warn("%s", text)
		}
	}
	counts := map[string]int{}
	for _, c := range i.Found.Changes {
		counts[string(c.Action)]++
		if err := v.Line(v.inline(importLine(c))); err != nil {
			return err
		}
	}
	return v.Line(i.verdict(counts))
}

// importLine describes the change of one row.
func importLine(c discover.ImportChange) string {
	sign := map[string]string{string(discover.ImportAdd): "+", string(discover.ImportUpdate): "~", string(discover.ImportDrop): "-"}[string(c.Action)]
	var words []string
	for _, f := range c.Fields {
		switch {
		case f.Before == "":
			words = append(words, f.Name+" "+f.After)
		case f.After == "":
			words = append(words, fmt.Sprintf("%s %s → (none)", f.Name, f.Before))
		default:
			words = append(words, fmt.Sprintf("%s %s → %s", f.Name, f.Before, f.After))
		}
	}
	line := fmt.Sprintf("%s %s %s (%s)", sign, c.Role, c.Name, c.Certname)
	if len(words) > 0 {
		line += ": " + strings.Join(words, ", ")
	}
	return line
}

// verdict returns the summary line. counts has the number of changed rows by action.
func (i PuppetImport) verdict(counts map[string]int) string {
	rows := listing.Count(len(i.Found.Rows), "host")
	switch {
	case !i.Changed:
		return fmt.Sprintf("%s: %s; nothing to change", i.File, rows)
	case len(i.Found.Changes) == 0: // the text of the file changes, but no row does
		return fmt.Sprintf("%s: %s; %s", i.File, rows, i.done("rewritten", "to be rewritten"))
	}
	return fmt.Sprintf("%s: %s; %d added, %d updated, %d taken out%s", i.File, rows, counts["add"], counts["update"], counts["drop"], i.done("", " (nothing is written)"))
}

// done returns yes if the file was written, and no otherwise.
func (i PuppetImport) done(yes, no string) string {
	if i.Written {
		return yes
	}
	return no
}

package frompuppetdb

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/puppet/puppetdb"
)

// Change describes how an import from PuppetDB changes a row, which is one host block of the inventory.
type Change struct {
	Action   Action  `json:"action"`
	Role     string  `json:"role"`
	Name     string  `json:"name"`
	Certname string  `json:"certname"`
	Fields   []Field `json:"fields,omitempty"`
}

// Action is what is done to a row.
type Action string

// The actions.
const (
	Add    Action = "add"
	Update Action = "update"
	Drop   Action = "drop" // caused only by inventory settings, never by absence from PuppetDB
)

// Field is a changed attribute. Host keys are shown as fingerprints.
type Field struct {
	Name   string `json:"name"`
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
}

// compare computes the changes from the previous import to the new rows.
func (t *importer) compare() {
	now := map[string]bool{}
	for _, h := range t.Rows {
		now[h.Certname] = true
		old, has := t.previous[h.Certname]
		c := Change{Action: Update, Role: string(h.Role), Name: h.Name, Certname: h.Certname, Fields: fields(old, h)}
		if !has {
			c.Action = Add
		}
		if len(c.Fields) > 0 {
			t.Changes = append(t.Changes, c)
		}
	}
	for _, h := range t.Made { // the rows of the previous import
		if !now[h.Certname] {
			t.Changes = append(t.Changes, Change{Action: Drop, Role: string(h.Role), Name: h.Name, Certname: h.Certname})
		}
	}
	slices.SortStableFunc(t.Changes, func(a, b Change) int { return strings.Compare(a.Certname, b.Certname) })
}

// fields returns the attributes that differ between two versions of a row. For a new row, before is the zero value
// and the role is left out.
func fields(before, after inventory.Host) []Field {
	address := ""
	if before.Address.IsValid() {
		address = before.Address.String()
	}
	var changed []Field
	for _, f := range []Field{
		{"role", string(before.Role), string(after.Role)},
		{"address", address, after.Address.String()},
		{"failure_domain", before.FailureDomain, after.FailureDomain},
		{"host_key", puppetdb.Fingerprint(before.SSH.HostKey), puppetdb.Fingerprint(after.SSH.HostKey)},
	} {
		if f.Before != f.After && (f.Name != "role" || before.Role != "") {
			changed = append(changed, f)
		}
	}
	return changed
}

// claim records which host or BIG-IP uses a name or an address, in order to detect duplicates.
type claim struct {
	title string      // how messages name it; for an imported host, its certname
	at    *diag.Range // set for a hand-written block
	host  bool        // that block is a host, not a BIG-IP
}

// conflicts reports names and addresses that are used twice among the imported rows and the hand-written blocks
// (t.ByHand).
func (t *importer) conflicts() {
	names, addresses := map[string]claim{}, map[string]claim{}
	for _, h := range t.ByHand.Hosts() {
		c := claim{fmt.Sprintf("your own %s %q", h.Role, h.Name), h.Where.Block.Ptr(), true}
		names[h.Name], addresses[h.Address.String()] = c, c
	}
	for _, f5 := range t.ByHand.BigIPs {
		c := claim{fmt.Sprintf("your own bigip %q", f5.Name), f5.Where.Block.Ptr(), false}
		names[f5.Name], addresses[f5.PeerAddress.String()] = c, c
	}
	for _, h := range t.Rows {
		c := claim{title: h.Certname}
		t.claims(names, "name", h.Name, c)
		t.claims(addresses, "address", h.Address.String(), c)
	}
}

// claims records in all that c uses value, or adds a problem if value is taken. what is "name" or "address".
func (t *importer) claims(all map[string]claim, what, value string, c claim) {
	before, taken := all[value]
	if !taken {
		all[value] = c
		return
	}
	p := diag.Problem{
		Code: CodeConflict, At: before.at,
		Summary: fmt.Sprintf("%s and %s both have the %s %s", before.title, c.title, what, value),
		Fix:     fmt.Sprintf("find out which is right, and leave the other out: puppetdb { ignore = [%q] }", c.title),
	}
	if before.host {
		p.Fix = fmt.Sprintf("if it is that host, add certname = %q there; else leave it out: puppetdb { ignore = [%[1]q] }", c.title)
	} else if what == "name" && before.at == nil {
		p.Fix = fmt.Sprintf("give one of them a row of your own, of another name and with its certname, or leave it out: puppetdb { ignore = [%q] }", c.title)
	}
	t.problems = append(t.problems, p)
}

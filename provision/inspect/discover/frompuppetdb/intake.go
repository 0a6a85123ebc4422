package frompuppetdb

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/puppet/puppetdb"
)

// Inputs holds the data for importing hosts from PuppetDB. A row is one host block of the inventory.
type Inputs struct {
	Settings inventory.PuppetDB
	ByHand   *inventory.Cluster         // the inventory without the imported rows
	Made     []inventory.Host           // the rows of the previous import
	Nodes    []puppetdb.Node            // the cluster's nodes in PuppetDB
	Statuses map[string]puppetdb.Status // by certname; used for imported rows whose node is not in Nodes
	Now      time.Time                  // by PuppetDB's clock
}

// Result holds the imported rows, their changes since the previous import, and notes for the operator.
type Result struct {
	Rows    []inventory.Host
	Changes []Change
	Notes   []Note
}

// CodeConflict is the problem code for two hosts with the same name or address.
const CodeConflict = "puppetdb-conflict"

// Take computes the rows. If two hosts have the same name or address, it returns only problems, because the
// operator must decide which is right.
func Take(in Inputs) (Result, diag.Problems) {
	t := &importer{Inputs: in, previous: map[string]inventory.Host{}, byHand: map[string]inventory.Host{}, names: map[string]inventory.Host{}}
	for _, h := range in.Made {
		t.previous[h.Certname] = h
	}
	for _, h := range in.ByHand.Hosts() {
		t.names[h.Name] = h
		if h.Certname != "" {
			t.byHand[h.Certname] = h
		}
	}
	slices.SortFunc(t.Nodes, func(a, b puppetdb.Node) int { return strings.Compare(a.Certname, b.Certname) })
	seen := map[string]bool{}
	for _, n := range t.Nodes {
		seen[n.Certname] = true
		t.node(n)
	}
	for _, h := range in.Made {
		if !seen[h.Certname] {
			t.absent(h)
		}
	}
	t.conflicts()
	if t.problems.HasErrors() {
		return Result{}, t.problems
	}
	t.compare()
	return t.Result, nil
}

// importer holds the state of one import.
type importer struct {
	Inputs
	Result
	previous, byHand map[string]inventory.Host // by certname
	names            map[string]inventory.Host // hand-written rows by name
	problems         diag.Problems
}

// node imports one PuppetDB node, or adds a note that says why not. old is its row from the previous import, if it
// has one.
func (t *importer) node(n puppetdb.Node) {
	old, has := t.previous[n.Certname]
	if slices.Contains(t.Settings.Ignore, n.Certname) {
		t.note(Ignored, n.Certname, old.Name, "the inventory has it left out (puppetdb.ignore)")
		return
	}
	if h, ok := t.byHand[n.Certname]; ok {
		t.noteHandWritten(n, h)
		return
	}
	role, ok := t.role(n)
	if !ok && !has {
		t.note(OtherRole, n.Certname, "", fmt.Sprintf("its certificate's pp_role is %q, and that of hosts of the cluster %q or %q", n.Extensions["pp_role"], t.Settings.MasterRole, t.Settings.NodeRole))
		return
	}
	if !n.Status.Active() {
		if has {
			t.inactive(n.Certname, old.Name, n.Status, kept)
			t.Rows = append(t.Rows, old)
		} else {
			t.inactive(n.Certname, "", n.Status, "it is not added")
		}
		return
	}
	row := old
	if !has && !t.name(n, &row) {
		return
	}
	// A hand-written row with this name and without a certname is taken to be this node.
	if h, taken := t.names[row.Name]; taken && !has && h.Certname == "" {
		h.Certname = n.Certname // a second node with this name is then a conflict
		t.names[row.Name] = h
		t.noteHandWritten(n, h)
		return
	}
	row, ok = t.row(n, role, row)
	if !ok {
		return
	}
	t.health(n, row.Name)
	t.Rows = append(t.Rows, row)
}

// role returns the role in the node's certificate. Facts are not used for this, because root on the node can forge
// them.
func (t *importer) role(n puppetdb.Node) (inventory.Role, bool) {
	switch n.Extensions["pp_role"] {
	case "":
	case t.Settings.MasterRole:
		return inventory.RoleMaster, true
	case t.Settings.NodeRole:
		return inventory.RoleNode, true
	}
	return "", false
}

// row updates the row of an active node, and reports whether to include it. Values missing from the facts stay
// unchanged.
func (t *importer) row(n puppetdb.Node, role inventory.Role, old inventory.Host) (inventory.Host, bool) {
	row, has := old, old.Certname != ""
	row.Certname = n.Certname
	if role == "" {
		t.note(OtherRole, n.Certname, old.Name, fmt.Sprintf("its certificate's pp_role is %q now; its row stays as it was", n.Extensions["pp_role"]))
		return row, true
	}
	if !inventory.IsCertname(n.Certname) {
		t.note(NoName, n.Certname, row.Name, "the certname is not valid in an inventory")
		return row, false
	}
	if role == inventory.RoleMaster && len(t.ByHand.Masters) > 0 && !slices.Contains(t.ByHand.Masters, row.Name) {
		message := "it is a master by its certificate, but not in cluster.masters: add it there, and import again"
		if has {
			message = "it is a master by its certificate, but not in cluster.masters any more, so its row is removed"
		}
		t.note(UnpinnedMaster, n.Certname, row.Name, message)
		return row, false
	}
	row.Role = role
	if t.stale(n) && has {
		return row, true // stale facts do not override an existing row
	}
	if !t.address(n, &row) {
		return row, has
	}
	t.failureDomain(n, &row)
	row.SSH.HostKey = t.hostKey(n, row)
	return row, true
}

// stale reports whether a node's facts are missing, older than puppetdb.max_age, or dated in the future.
func (t *importer) stale(n puppetdb.Node) bool {
	return n.FactsAt.IsZero() || t.Now.Sub(n.FactsAt) > t.Settings.MaxAge.Duration() || t.ahead(n)
}

// maxClockSkew is how far a timestamp of facts may be ahead of PuppetDB's clock.
const maxClockSkew = 5 * time.Minute

// ahead reports whether the facts are dated in the future, which would keep them from becoming stale.
func (t *importer) ahead(n puppetdb.Node) bool { return n.FactsAt.Sub(t.Now) > maxClockSkew }

// label matches a valid host name: an RFC 1123 label.
var label = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// name sets the name of a new row from the node's certname or hostname fact, and reports whether it is valid.
func (t *importer) name(n puppetdb.Node, row *inventory.Host) bool {
	from := "its certname"
	row.Name, _, _ = strings.Cut(n.Certname, ".")
	if t.Settings.Name == inventory.NameHostname {
		from = "its fact networking.hostname"
		text, _ := n.Text("facts.networking.hostname")
		row.Name = strings.ToLower(text)
	}
	if !label.MatchString(row.Name) {
		t.note(NoName, n.Certname, "", fmt.Sprintf("%q, from %s, cannot be a host's name: give it a row of your own, with certname = %q", row.Name, from, n.Certname))
		return false
	}
	return true
}

// address sets the row's address from the configured fact, and reports whether that is a usable IPv4 address.
func (t *importer) address(n puppetdb.Node, row *inventory.Host) bool {
	text, _ := n.Text(t.Settings.Address)
	a, err := netip.ParseAddr(text)
	if err == nil && a.Is4() && !a.IsLoopback() && !a.IsUnspecified() && !a.IsMulticast() && !a.IsLinkLocalUnicast() {
		row.Address = a
		return true
	}
	message := fmt.Sprintf("%s is %q, which is not a usable host address", t.Settings.Address, text)
	if row.Address.IsValid() {
		message += "; its row stays as it was"
	}
	t.note(NoAddress, n.Certname, row.Name, message)
	return false
}

// zone matches a Kubernetes label value.
var zone = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)

// failureDomain sets the row's failure domain, such as its rack, from a fact or a certificate extension. The value
// becomes the Node's zone label, so it must be a valid label value.
func (t *importer) failureDomain(n puppetdb.Node, row *inventory.Host) {
	paths := []string{"trusted.extensions.pp_zone", "trusted.extensions.pp_datacenter"}
	if t.Settings.FailureDomain != "" {
		paths = []string{t.Settings.FailureDomain}
	}
	text := ""
	for _, p := range paths {
		if text, _ = n.Text(p); text != "" {
			break
		}
	}
	switch {
	case zone.MatchString(text):
		row.FailureDomain = text
	case row.FailureDomain != "": // keep the previous value
	default:
		t.note(NoFailureDomain, n.Certname, row.Name, fmt.Sprintf("%s is %q, so its failure domain is not known", strings.Join(paths, " or "), text))
	}
}

// hostKey returns the key to pin, or "" if host keys are fetched from PuppetDB on every run.
func (t *importer) hostKey(n puppetdb.Node, row inventory.Host) string {
	if t.Settings.HostKeys {
		return ""
	}
	keys := n.Keys()
	if len(keys) == 0 || t.stale(n) {
		if row.SSH.HostKey == "" {
			t.note(NoHostKey, n.Certname, row.Name, "its ssh fact has no valid, recent key, so none is pinned")
		}
		return row.SSH.HostKey
	}
	return keys[0].Line()
}

// noteHandWritten adds the notes for a node with a hand-written row.
func (t *importer) noteHandWritten(n puppetdb.Node, h inventory.Host) {
	message := fmt.Sprintf("its row is your own, at %s", h.Where.Block)
	if text, _ := n.Text(t.Settings.Address); text != h.Address.String() {
		message += fmt.Sprintf("; there its address is %s, and %s is %q", h.Address, t.Settings.Address, text)
	}
	t.note(ByHand, n.Certname, h.Name, message)
	if n.Status.Active() {
		t.health(n, h.Name)
	} else {
		t.inactive(n.Certname, h.Name, n.Status, "its row is your own")
	}
}

// absent handles an imported row whose node PuppetDB no longer returns. The row is kept unless it is ignored or now
// hand-written.
func (t *importer) absent(h inventory.Host) {
	switch s := t.Statuses[h.Certname]; {
	case slices.Contains(t.Settings.Ignore, h.Certname):
		t.note(Ignored, h.Certname, h.Name, "the inventory has it left out (puppetdb.ignore)")
		return
	case t.byHand[h.Certname].Name != "":
		t.note(ByHand, h.Certname, h.Name, fmt.Sprintf("its row is your own, at %s", t.byHand[h.Certname].Where.Block))
		return
	case !s.Known:
		t.note(Absent, h.Certname, h.Name, "PuppetDB does not know it any more: "+kept)
	case !s.Active():
		t.inactive(h.Certname, h.Name, s, kept)
	default:
		t.note(Absent, h.Certname, h.Name, fmt.Sprintf("its certificate's pp_cluster is not %q any more, or PuppetDB has no facts of it: %s", t.Settings.Cluster, kept))
	}
	t.Rows = append(t.Rows, h)
}

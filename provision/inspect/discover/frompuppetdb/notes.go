package frompuppetdb

import (
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/puppet/puppetdb"
)

// Note is a message for the operator about a host in an import from PuppetDB, such as why it was skipped.
type Note struct {
	Kind     Kind   `json:"kind"`
	Certname string `json:"certname"`
	Host     string `json:"host,omitempty"` // its name in the inventory
	Text     string `json:"text"`
}

// Kind is what a note is about.
type Kind string

// The kinds of notes. Each comment describes the host; its row is its block in the inventory.
const (
	ByHand          Kind = "by-hand"           // its row is written by hand
	Ignored         Kind = "ignored"           // listed in puppetdb.ignore
	OtherRole       Kind = "other-role"        // its pp_role is neither master nor node
	UnpinnedMaster  Kind = "unpinned-master"   // a master that is not in cluster.masters
	NoName          Kind = "no-name"           // it has no valid host name
	NoAddress       Kind = "no-address"        // it has no usable address
	NoFailureDomain Kind = "no-failure-domain" // its failure domain is unknown
	NoHostKey       Kind = "no-host-key"       // its host key is unknown
	Absent          Kind = "absent"            // PuppetDB does not have it any more
	Deactivated     Kind = "deactivated"       // it was deactivated in PuppetDB
	Expired         Kind = "expired"           // PuppetDB expired it, because it stopped reporting
	Stale           Kind = "stale"             // its facts are old
	Failing         Kind = "failing"           // its agent's last run failed
	NoopPending     Kind = "noop-pending"      // its agent has pending changes in noop mode
	CachedCatalog   Kind = "cached-catalog"    // its agent fell back to a cached catalog
)

// kept is the last part of the message about a node that is gone from PuppetDB.
const kept = "its row is kept; puppetdb { ignore } takes it away, after `drover node remove`"

func (t *importer) note(kind Kind, certname, host, text string) {
	t.Notes = append(t.Notes, Note{Kind: kind, Certname: certname, Host: host, Text: text})
}

// health adds notes about stale facts and agent problems of an active node.
func (t *importer) health(n puppetdb.Node, host string) {
	s := n.Status
	switch {
	case n.FactsAt.IsZero():
		t.note(Stale, n.Certname, host, "PuppetDB has no facts of it")
	case t.ahead(n):
		t.note(Stale, n.Certname, host, fmt.Sprintf("its facts are dated %s in the future and are not trusted: PuppetDB's clock, or its database's, was wrong", hours(n.FactsAt.Sub(t.Now))))
	case t.stale(n):
		t.note(Stale, n.Certname, host, fmt.Sprintf("its facts are from %s, and the maximum age is %s", since(t.Now, n.FactsAt), hours(t.Settings.MaxAge.Duration())))
	}
	if s.Report == "failed" {
		t.note(Failing, n.Certname, host, "its agent's last run failed")
	}
	if s.NoopPending {
		t.note(NoopPending, n.Certname, host, "its agent has pending changes in noop mode")
	}
	if s.CachedOnFailure {
		t.note(CachedCatalog, n.Certname, host, "its agent got no new catalog, and ran with an old one")
	}
}

// inactive adds a note about a deactivated, expired or unknown node. what says what happens to its row.
func (t *importer) inactive(certname, host string, s puppetdb.Status, what string) {
	switch {
	case !s.Deactivated.IsZero():
		t.note(Deactivated, certname, host, fmt.Sprintf("it was deactivated in PuppetDB %s: %s", since(t.Now, s.Deactivated), what))
	case !s.Expired.IsZero():
		t.note(Expired, certname, host, fmt.Sprintf("it expired in PuppetDB %s, because it stopped reporting: %s", since(t.Now, s.Expired), what))
	default:
		t.note(Absent, certname, host, "PuppetDB does not know it any more: "+what)
	}
}

// since formats how long ago a time was.
func since(now, at time.Time) string {
	ago := now.Sub(at)
	if ago > 48*time.Hour {
		return fmt.Sprintf("%d days ago", int(ago.Hours())/24)
	}
	return hours(ago) + " ago"
}

// hours formats a duration to the minute: 2h, 1h30m, 5m.
func hours(d time.Duration) string {
	if d < time.Minute {
		return "less than a minute"
	}
	text := strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

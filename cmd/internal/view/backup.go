package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation/etcd/backup"
)

// Backup prints which cluster and time a backup is of and, if it was verified, what is in it.
func (v View) Backup(b backup.File, format Format) error {
	if format == JSON {
		return v.json(b)
	}
	var text strings.Builder
	row := func(name, format string, args ...any) {
		fmt.Fprintf(&text, "%-9s %s\n", name, fmt.Sprintf(format, args...))
	}
	s := b.Snapshot
	row("backup", "%s", b.Path)
	row("cluster", "%s, UID %s", b.Cluster, b.UID)
	row("CA", "%s", b.CA)
	row("taken", "%s on %s", b.Taken.Format(time.RFC3339), s.Host)
	row("snapshot", "revision %d, %s, sha256 %s", s.Revision, listing.Bytes(s.Size), s.SHA256)
	if s.Doubt != "" {
		row("warning", "%s", s.Doubt)
	}
	c := b.Contents
	if c == nil {
		return v.Line(text.String() + "`drover backup verify` shows that your private key opens it.")
	}
	row("origin", "%s", cmp.Or(b.Origin, "NOT CHECKED: anyone can encrypt a file for you. Give the inventory with -i, or --ca-fingerprint"))
	row("versions", "kubelets %s; etcd's storage %s; drover %s", tally(c.Kubelets), cmp.Or(s.Version, "unknown"), b.Drover)
	row("masters", "%s", strings.Join(c.Masters, ", "))
	row("nodes", "%d: %s", len(c.Nodes), listing.Short(c.Nodes, 8))
	row("keys", "the CAs and the key of the service accounts are complete, and fit together")
	if all, lost := c.Kinds["Secret"], len(c.Unreadable); lost > 0 {
		row("Secrets", "%d of %d CANNOT be read with the keys in the backup", lost, all)
	} else {
		row("Secrets", "%d of %d can be read with the keys in the backup", all, all)
	}
	text.WriteString("objects")
	for _, kind := range slices.Sorted(maps.Keys(c.Kinds)) {
		fmt.Fprintf(&text, "\n%8d  %s", c.Kinds[kind], kind)
	}
	return v.Line(text.String())
}

// tally returns "a (2), b (1)", or "none".
func tally(counts map[string]int) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, fmt.Sprintf("%s (%d)", name, counts[name]))
	}
	return cmp.Or(strings.Join(all, ", "), "none")
}

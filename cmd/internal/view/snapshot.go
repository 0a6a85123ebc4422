package view

import (
	"fmt"

	"github.com/droverctl/drover/provision/operation/etcd/backup"
)

// Snapshot prints the revision, size, digest and location of an etcd snapshot. The snapshot is kept on a master
// (s.Host). s.Copy is the path of a local copy, if one was made.
func (v View) Snapshot(s backup.Taken, format Format) error {
	if format == JSON {
		return v.json(s)
	}
	text := fmt.Sprintf("a snapshot of etcd: revision %d, %d keys, %d bytes\nsha256  %s\nkept    %s:%s", s.Revision, s.Keys, s.Size, s.SHA256, s.Host, s.Path)
	if s.Copy != "" {
		text += "\ncopied  " + s.Copy
	}
	if s.Doubt != "" {
		text += "\nwarning " + s.Doubt
	}
	return v.Line(text)
}

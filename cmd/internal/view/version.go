package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
)

// Version is the build information of a drover binary. Values that were not recorded are "unknown".
type Version struct {
	SchemaVersion int                 `json:"schema_version"`
	Version       string              `json:"version"`
	Commit        string              `json:"commit"` // full hash
	Date          string              `json:"date"`   // commit date, in RFC 3339
	Go            string              `json:"go"`
	Platform      string              `json:"platform"`   // GOOS/GOARCH
	Components    inventory.Versions  `json:"components"` // default versions for a new cluster
	Supported     inventory.Supported `json:"supported"`
}

// Line returns the version as one line, which scripts parse.
func (v Version) Line() string {
	return fmt.Sprintf("drover %s %s %s", v.Version, v.Go, v.Platform)
}

// Version shows a binary's version.
func (v View) Version(of Version, format Format) error {
	if format == JSON {
		of.SchemaVersion = 1
		return v.json(of)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\ncommit %s, date %s\n\nA new cluster gets, where its inventory names no version:\n", of.Line(), of.Commit, of.Date)
	c := of.Components
	table(&b, []string{
		"  kubernetes\t" + c.Kubernetes, "  etcd\t" + c.Etcd, "  containerd\t" + c.Containerd, "  runc\t" + c.Runc,
		"  cni\t" + c.CNI, "  pause\t" + c.Pause, "  coredns\t" + c.CoreDNS, "  calico\t" + c.Calico,
	})
	b.WriteString("\nSupported minor versions (`drover help reference-versions` has the proven upgrades):\n")
	s, list := of.Supported, func(minors []string) string { return strings.Join(minors, ", ") }
	table(&b, []string{"  kubernetes\t" + list(s.Kubernetes), "  etcd\t" + list(s.Etcd), "  containerd\t" + list(s.Containerd), "  calico\t" + list(s.Calico)})
	return v.Line(strings.TrimSuffix(b.String(), "\n"))
}

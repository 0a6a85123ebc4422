package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation/kubeconfig"
)

type kubeconfigsJSON struct {
	SchemaVersion int                `json:"schema_version"`
	Cluster       string             `json:"cluster"`
	Kubeconfigs   []kubeconfig.Grant `json:"kubeconfigs"`
}

// Kubeconfigs prints the result of `drover kubeconfig list`.
func (v View) Kubeconfigs(cluster string, all []kubeconfig.Grant, now time.Time, f Format) error {
	if f == JSON {
		return v.json(kubeconfigsJSON{1, cluster, all})
	}
	var b strings.Builder
	fmt.Fprintf(&b, "cluster %s: %s\n", cluster, listing.Count(len(all), "kubeconfig"))
	rows := []string{"\nNAME\tROLE\tENDS\tUSER"}
	for _, g := range all {
		ends := listing.Minute(g.Ends)
		if g.Ends.IsZero() {
			ends = "unknown"
		} else if g.Ends.Before(now) {
			ends = "ended"
		}
		rows = append(rows, strings.Join([]string{g.Name, g.Role, ends, g.User}, "\t"))
	}
	if len(all) > 0 {
		table(&b, rows)
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// Revoked prints the result of `drover kubeconfig revoke`.
func (v View) Revoked(all []kubeconfig.Grant) error {
	for _, g := range all {
		if err := v.Line(fmt.Sprintf("revoked %s (%s)", g.User, g.Role)); err != nil {
			return err
		}
	}
	v.Note("open watches and sessions go on until they end, and what the holder has created stays: see `drover help access`")
	return nil
}

package assess

import (
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
)

// keepRecipients keeps the masters' backup recipients if the inventory has none. Otherwise a variable that has become
// empty would send snapshots off the masters unencrypted.
func (a *assessor) keepRecipients() {
	if len(a.Cluster.Etcd.BackupRecipients) > 0 || a.Cluster.Protections.Waives(inventory.PlainSnapshots) {
		return
	}
	for _, m := range a.Cluster.KubeMasters {
		if keys := manifests.BackupRecipients(a.State.Probes[m.Name].Texts[manifests.ControllerUnitPath]); keys != nil {
			kept := *a.Cluster
			kept.Etcd.BackupRecipients, a.Cluster = keys, &kept
			a.Warnings = append(a.Warnings, fmt.Sprintf("the inventory has no backup_recipients, and %s has some: they stay. "+
				`Write them again, or take them away with waive %q { reason = "…" } in a protections block`, m.Name, inventory.PlainSnapshots))
			return
		}
	}
}

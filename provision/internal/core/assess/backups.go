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

// warnOfFingerprint warns if the inventory names another CA than the cluster has. With no host left, a restore would then
// take a backup of that CA, and refuse the cluster's own.
func (a *assessor) warnOfFingerprint() {
	keys, named := a.State.Access.Bundle, a.Cluster.CAFingerprint
	own := keys != nil && a.State.UID != "" && a.Selection.GivenKeys == nil // not those of a backup
	if named != "" && own && keys.Fingerprint() != named {
		a.Warnings = append(a.Warnings, fmt.Sprintf("ca_fingerprint is not that of the cluster's CA, as after a rotation: write %q, and keep the former for older backups", keys.Fingerprint()))
	}
}

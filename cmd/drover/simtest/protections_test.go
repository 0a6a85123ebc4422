package simtest

import (
	"testing"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/sim/fleettest"
)

func TestRecipientsStayWhenTheirListBecomesEmpty(t *testing.T) {
	t.Parallel()
	const key = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINI45DD7cPvqyWHfHMSWZu7vQk/dusUVlo2YYnbB2snQ \"alice\" 100% $`
	etcd := func(keys string) string {
		return "etcd {\nsnapshot_directory = \"/mnt\"\nbackup_recipients = [" + keys + "]\n}\n" + twoMasters
	}
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	unit := func(master string) string {
		return f.Host(master).Machine.State().Files[manifests.ControllerUnitPath].Content
	}
	f.Settings = etcd(`"` + key + `"`)
	f.Add(0)
	apply(t, f)

	f.Settings = etcd("")
	f.Add(0)
	says(t, said(t, f, 0, "plan"), "they stay", `waive "plain-snapshots"`)
	f.AddMasters(1)
	apply(t, f)
	says(t, unit("kube-master-2"), "--backup-recipient=ssh-ed25519")

	f.Settings += "protections {\nwaive \"plain-snapshots\" { reason = \"the share is encrypted\" }\n}\n"
	f.Add(0)
	apply(t, f)
	saysNot(t, unit("kube-master-1"), "backup-recipient")
}

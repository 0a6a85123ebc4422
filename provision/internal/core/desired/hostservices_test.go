package desired

import (
	"errors"
	"os"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A reload costs others their routes and name servers, so it is as narrow as it can be.
func TestReloadOfNetworkServices(t *testing.T) {
	hosttest.Programs(t, map[string]string{"systemctl": `case $1 in is-active) echo active ;; *) echo "$*" ;; esac`, "nmcli": `echo "$*"`})
	const conf, both = "general reload conf\n", "general reload conf\nreload systemd-networkd\n"
	for match, want := range map[string]string{"Name=en*": conf, "PermanentMACAddress=52:54:00:00:00:01": conf, "Type=ether": both, "Name=*": both} {
		root := t.TempDir()
		dir := root + "/run/systemd/network/"
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"10-netplan.network", []byte("[Match]\n"+match+"\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
		header := host.Header("reload", [][2]string{{"root", root}, {"units", "NetworkManager systemd-networkd"}, {"record", root + "/record"}}...)
		res, err := hosttest.Local{}.Probe(t.Context(), host.Script{Text: host.Whole(header + reloadScript)}.Cmd())
		if err != nil || res.Exit != 0 || string(res.Stdout) != want {
			t.Errorf("with %s: %q, %v, %v", match, res.Stdout, err, res.Err())
		}
	}
}

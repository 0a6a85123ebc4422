package hostfacts

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
)

func TestModulesInARealShell(t *testing.T) {
	const machine = `cd "$root"; at=lib/modules/$(uname -r); mkdir -p "$at" proc sys/module/veth etc/modprobe.d
echo veth >proc/modules; : >proc/filesystems; echo kernel/net/xt_mark.ko >"$at/modules.builtin"
printf 'kernel/veth.ko:\nkernel/fs/overlay.ko.xz:\nkernel/net/ip_set_hash_net.ko.zst: kernel/net/ip_set.ko.zst\n' >"$at/modules.dep"
`
	for change, want := range map[host.Code]string{
		":": "overlay=yes veth=yes xt_mark=yes ip_set=no",
		"printf 'install overlay /bin/false' >etc/modprobe.d/a.conf": "blocked:overlay=/etc/modprobe.d/a.conf overlay=yes veth=yes",
		"echo 'blacklist veth' >etc/modprobe.d/a.conf":               "overlay=yes blocked:veth=/etc/modprobe.d/a.conf veth=yes",
		"echo 'blacklist xt_mark' >etc/modprobe.d/a.conf":            "overlay=yes veth=yes xt_mark=yes ip_set=no",
		"rm -r lib":              "overlay=removed veth=yes xt_mark=removed",
		"rm -r lib proc/modules": "overlay=no veth=yes xt_mark=unknown",
	} {
		header := host.Header("test", [][2]string{{"root", t.TempDir()}, {"modules", "overlay veth xt_mark ip_set"}}...)
		out, err := exec.CommandContext(t.Context(), "sh", "-c", string(header+needsScript+machine+change+"; features")).CombinedOutput()
		if got := strings.Join(strings.Fields(string(out)), " "); err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("%s: %v\n%s", change, err, got)
		}
	}
}

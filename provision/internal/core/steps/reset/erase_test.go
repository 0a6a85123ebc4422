package reset

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
)

const pod = "0b5a6c1e-7f3d-4e2a-9c8b-1d2e3f4a5b6c"

// onOwnMachine runs a script with the functions of a master's reset, on directories of its own.
func onOwnMachine(t *testing.T, script string) string {
	t.Helper()
	tiertest.Root(t)
	const machine = `for d in /etc /var /opt /run; do mount -t tmpfs -o mode=755 none $d || exit; done
mkdir -p /var/lib/drover/started /var/log /var/shared/team/mounted /var/elsewhere
for u in containerd etcd kube-apiserver kubelet; do touch /var/lib/drover/started/$u.service.drover; done
`
	const quiet = `systemctl() { [ "$1" != is-active ] || echo inactive; }; processes() { :; }; network() { :; }; unnetwork() { :; }; unseen() { :; }; cgroups() { :; }
`
	h := Host{Units: []string{"containerd.service", "etcd.service", "kube-apiserver.service", "kubelet.service"}, WithBackups: true}
	cmd := exec.Command("unshare", "--mount", "--propagation", "private", "sh", "-s")
	cmd.Stdin = strings.NewReader(machine + string(h.script("test", host.Code(quiet+script))))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return string(out)
}

// Each path that the scripts name is made a link, and a mount, to a directory that has the files and a mount of others.
func TestSharedDirectories(t *testing.T) {
	ours := map[string]string{ // a file of our programs there
		"/var/log/containers": "web_shop_nginx-" + strings.Repeat("0f", 32) + ".log", "/var/log/pods": "shop_web_" + pod + "/nginx/0.log",
		"/var/log/kubernetes/audit": "audit-2026-01-02T03-04-05.678.log", "/var/lib/kubelet": "pki/kubelet-client-current.pem",
		"/var/log/kubernetes": "audit/audit.log", "/var/lib/drover/etcd-snapshots/backup": "etcd-20260102T030405.000Z.tar.age",
		"/var/lib/kubelet/pods": pod + "/etc-hosts", "/var/lib/etcd": "member/snap/db", "/var/lib/etcd/member": "snap/db",
		"/var/lib/etcd/member/wal":                                   "0000000000000000-0000000000000000.wal",
		"/var/lib/drover/etcd-snapshots":                             "backup/etcd-20260102T030405.000Z.tar.age",
		"/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs": "snapshots/1/fs/bin",
	}
	dirs := regexp.MustCompile(`/(var|run)/[\w./*-]+`).FindAllString(string(functions+eraseScript), -1)
	for i, dir := range dirs {
		dirs[i] = strings.TrimSuffix(strings.ReplaceAll(dir, "*", "x"), "/")
	}
	for dir := range ours {
		dirs = append(dirs, dir)
	}
	slices.Sort(dirs)
	const others = "team/audit.log notes.log etcd-manual.db terraform_state plugins/a.jar pki/site.key checkpoints/model.tar backup/a.tar pods/list snap/a cni/a history/a" +
		" audit/report.pdf etcd-snapshots/other.db"
	for _, dir := range slices.Compact(dirs) {
		if strings.HasPrefix(dir, "/var/lib/drover/started") || strings.HasSuffix(dir, ".drover") {
			continue // they tell that the host is drover's
		}
		for how, place := range map[string]string{"link": "ln -s /var/shared $at", "mount": "mkdir $at; mount --rbind /var/shared $at"} {
			t.Run(how+dir, func(t *testing.T) {
				t.Parallel()
				out := onOwnMachine(t, "at="+dir+" own="+ours[dir]+" others='"+others+`'
for f in $others $own; do mkdir -p "$(dirname /var/shared/$f)"; touch /var/shared/$f; done
mount --bind /var/elsewhere /var/shared/team/mounted; touch /var/elsewhere/file
mkdir -p ${at%/*}; [ ! -e $at ] || { mv $at/* /var/shared; rmdir $at; }; `+place+`
[ -z "$own" ] || traces | grep -q "^place $at is .*shared" || echo "its place is not told"
wipe 2>/dev/null || [ -z "$own" ] || echo failed
for d in lock epoch history; do erase /var/lib/drover/$d; done
for f in $others team/mounted/file; do [ -e /var/shared/$f ] || echo "$f is gone"; done
[ -z "$own" ] || [ ! -e /var/shared/$own ] || echo "$own stays"`)
				if out != "" {
					t.Error(out)
				}
			})
		}
	}
}

// On Ubuntu the group syslog can write to /var/log.
func TestLinksOfOtherUsersAreNotFollowed(t *testing.T) {
	const planted = "chmod 775 /var/log; mkdir /var/shared/shop_web_" + pod + "\n"
	const stays = "\nls /var/shared"
	for name, test := range map[string]struct{ script, says string }{
		"a link":          {"ln -s /var/shared /var/log/pods; traces | grep ^place; wipe", "place /var/log/pods is not touched"},
		"behind our link": {"ln -s /var/shared /var/log/x; mkdir /var/lib/kubelet; mkdir /var/shared/" + pod + "; ln -s ../../log/x /var/lib/kubelet/pods; wipe; ls /var/shared", pod + "\n" + "shop"},
		"during the run": {
			`mkdir -p /var/log/kubernetes/audit /var/shared/audit; touch /var/shared/audit/audit.log
cd() { if [ "$2" = ./kubernetes ] && [ -e /var/armed ]; then rm /var/armed; mv kubernetes away; ln -s /var/shared kubernetes; fi; command cd "$@"; }
below() { [ "$1" != /var/log/kubernetes/audit ] || touch /var/armed; }
wipe; ls /var/shared/audit; readlink /var/log/kubernetes`, "audit.log\n/var/shared\n",
		},
	} {
		if out := onOwnMachine(t, planted+test.script+stays); !strings.Contains(out, test.says) || !strings.Contains(out, "shop_web_") {
			t.Errorf("%s:\n%s", name, out)
		}
	}
}

package resource

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
)

// rpmHost is a copy of this machine on which dnf installs packages from a local repository. The
// copy is an overlay in its own namespaces, so that this machine is not changed. The package in the
// repository enables its service.
const rpmHost = `set -e
mount -t tmpfs none "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay none -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
cd "$1/root"
mount -t proc none proc
mount --rbind /dev dev
rm -rf usr/bin/apt-get etc/yum.repos.d var/cache/dnf root/.rpmdb
mkdir -p etc/yum.repos.d srv/source
printf '[main]\ngpgcheck=1\nbest=1\nskip_if_unavailable=0\n' >etc/dnf/dnf.conf # as Red Hat has it
cat >srv/balancer.spec <<'SPEC'
Name: balancer
Version: %{version}
Release: 1
Summary: A service
License: None
BuildArch: noarch
%description
%package -n lister-tools
Summary: A program
%description -n lister-tools
%install
mkdir -p %{buildroot}/usr/sbin %{buildroot}/usr/lib/systemd/system
touch %{buildroot}/usr/sbin/balancer %{buildroot}/usr/sbin/lister
printf '[Service]\nExecStart=/usr/sbin/balancer\n[Install]\nWantedBy=multi-user.target\n' >%{buildroot}/usr/lib/systemd/system/balancer.service
%post -p <lua>
os.execute("systemctl --no-reload enable balancer.service")
%files
%attr(755,root,root) /usr/sbin/balancer
/usr/lib/systemd/system/balancer.service
%files -n lister-tools
%attr(755,root,root) /usr/sbin/lister
SPEC
cat >srv/publish <<'PUBLISH' # a version in the place of the last one
set -e
rm -rf /srv/source/noarch
rpmbuild --quiet -bb -D "version $1" -D '_topdir /srv/build' -D '_rpmdir /srv/source' /srv/balancer.spec
createrepo_c --quiet /srv/source
PUBLISH
echo "made"
exec cat
`

// startRPMHost returns a function that runs a script on such a host.
func startRPMHost(t *testing.T) func(script string) (string, error) {
	t.Helper()
	tiertest.Root(t)
	for _, program := range []string{"dnf", "rpmbuild", "createrepo_c", "systemctl"} {
		tiertest.Program(t, program)
	}
	dir := t.TempDir()
	keeper := exec.Command("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-c", rpmHost, "sh", dir)
	keeper.Stderr = os.Stderr
	stdin, err1 := keeper.StdinPipe()
	stdout, err2 := keeper.StdoutPipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	if err := keeper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stdin.Close()
		_ = keeper.Wait()
	})
	if line, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		t.Fatalf("the host was not made: %v: %s", err, line)
	}
	of := fmt.Sprintf("/proc/%d/ns/", keeper.Process.Pid)
	return func(script string) (string, error) {
		c := exec.CommandContext(t.Context(), "nsenter", "--mount="+of+"mnt", "--net="+of+"net", "--pid="+of+"pid_for_children",
			"chroot", dir+"/root", "sh", "-s")
		c.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C"}
		c.Stdin = strings.NewReader(script)
		out, err := c.CombinedOutput()
		return string(out), err
	}
}

// The real dnf installs what is missing, also with outdated metadata. Its errors never contain a
// password.
func TestDNFInstallsPackages(t *testing.T) {
	on := startRPMHost(t)
	must := func(script string) string {
		t.Helper()
		out, err := on("set -e\n" + script)
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return out
	}
	packages := Packages{Packages: []ospackage.Package{
		{Name: "balancer", Command: "balancer", Service: "balancer.service"}, {Name: "lister", RPM: "lister-tools", Command: "lister"},
	}}
	install := whole(packages.script(nil))

	from := func(source string) string {
		return "printf '[site]\nname=site\n" + source + "\n' >/etc/yum.repos.d/site.repo\n"
	}

	must("sh /srv/publish 1")
	for source, want := range map[string]string{
		"baseurl=file:///srv/source\npassword=secret\ngpgcheck=1":   "Problem repository: [site]\n",
		"mirrorlist=http://ops:secret@127.0.0.1:9/list\ngpgcheck=0": "http://127.0.0.1:9/list",
	} {
		must(from(source))
		if out, err := on(install); err == nil || !strings.Contains(out, want) || strings.Contains(out, "secret") {
			t.Errorf("%s\n%v: %s", source, err, out)
		}
	}

	must(from("baseurl=file:///srv/source\ngpgcheck=0") + "dnf -q makecache\nsh /srv/publish 2")
	must(install)
	got := must("rpm -qa --queryformat '%{name} %{version}\n' | sort\ncommand -v balancer\ncommand -v lister\nsystemctl is-enabled balancer.service || :")
	if d := cmp.Diff("balancer 2\nlister-tools 2\n/usr/sbin/balancer\n/usr/sbin/lister\ndisabled\n", got); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}

	packages.Packages[0].RPM = "no-such-package"
	if out, err := on(whole(packages.script(nil))); err == nil || !strings.Contains(out, "no-such-package") {
		t.Errorf("%v: %s", err, out)
	}
}

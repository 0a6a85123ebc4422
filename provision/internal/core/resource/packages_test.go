package resource

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

var somePackages = Packages{Host: "n1", Packages: []ospackage.Package{
	{Name: "nftables", Command: "nft"}, {Name: "haproxy", Command: "haproxy", Service: "haproxy.service"}, {Name: "conntrack", RPM: "conntrack-tools", Command: "conntrack"},
}}

// Packages are recognized by their programs.
func TestPackagesAreObserved(t *testing.T) {
	have, err := somePackages.Observe(t.Context(), Observation{Hosts: map[string]probe.Snapshot{"n1": {Commands: map[string]bool{"nft": true}}}})
	want := plan.State{"nftables": "installed", "haproxy": "missing", "conntrack": "missing"}
	if d := cmp.Diff(want, have); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
	if _, err := somePackages.Observe(t.Context(), Observation{}); err == nil {
		t.Error("a host that was not looked at lacks nothing")
	}
}

// Only missing packages are installed, and their services are not started. Outdated package lists
// are refreshed once.
func TestPackagesAreInstalled(t *testing.T) {
	const install = "apt-get -q -y --no-install-recommends -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install -- "
	const update = "apt-get -q update"
	for name, test := range map[string]struct {
		have  plan.State
		fails int // number of runs of apt-get that fail first
		says  string
		dnf   bool
		want  []string
		exit  bool
	}{
		"at once": {
			have: plan.State{"nftables": "installed"},
			want: []string{
				"systemctl mask --quiet --runtime haproxy.service", install + "haproxy conntrack",
				"systemctl unmask --quiet --runtime haproxy.service", "systemctl disable --quiet haproxy.service",
			},
		},
		"no service": {
			have: plan.State{"nftables": "installed", "haproxy": "installed"},
			want: []string{install + "conntrack"},
		},
		"old lists": {
			have: plan.State{"nftables": "installed", "haproxy": "installed"}, fails: 1,
			want: []string{install + "conntrack", update, install + "conntrack"},
		},
		"old lists, and others update them": {
			have: plan.State{"nftables": "installed", "haproxy": "installed"}, fails: 3,
			says: "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 4711 (apt-get)",
			want: []string{install + "conntrack", update, "sleep 5", update, "sleep 5", update, install + "conntrack"},
		},
		"others update them for ever": {
			have: plan.State{"nftables": "installed", "haproxy": "installed"}, fails: 99, exit: true,
			says: "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 4711 (apt-get)",
			want: append(append([]string{install + "conntrack"}, slices.Repeat([]string{update, "sleep 5"}, 59)...), update),
		},
		"with dnf": {
			have: plan.State{"nftables": "installed"}, dnf: true,
			want: []string{
				"systemctl mask --quiet --runtime haproxy.service", "dnf -q -y --setopt=install_weak_deps=False install -- haproxy conntrack-tools",
				"systemctl unmask --quiet --runtime haproxy.service", "systemctl disable --quiet haproxy.service",
			},
		},
		"in vain": {
			have: plan.State{"nftables": "installed", "conntrack": "installed"}, fails: 9, exit: true,
			want: []string{"systemctl mask --quiet --runtime haproxy.service", install + "haproxy", update, "systemctl unmask --quiet --runtime haproxy.service"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			bin, log := t.TempDir(), filepath.Join(t.TempDir(), "log")
			fake := "#!/bin/sh\necho \"${0##*/} $*\" >>" + log + "\n"
			apt := fake + fmt.Sprintf("[ \"$(grep -c ^apt %s)\" -gt %d ] || { echo '%s' >&2; exit 100; }\n", log, test.fails, test.says)
			programs := map[string]string{"systemctl": fake, "apt-get": apt, "sleep": fake}
			path := bin + ":" + os.Getenv("PATH")
			if test.dnf { // only the programs that dnf hosts have
				path, programs = bin, map[string]string{"systemctl": fake, "dnf": fake}
			}
			for name, text := range programs {
				if err := os.WriteFile(filepath.Join(bin, name), []byte(text), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			c := exec.CommandContext(t.Context(), "sh", "-s")
			c.Env = []string{"PATH=" + path}
			c.Stdin = strings.NewReader(whole(somePackages.script(test.have)))
			if out, err := c.CombinedOutput(); (err != nil) != test.exit {
				t.Errorf("%v: %s", err, out)
			}
			text, err := os.ReadFile(log)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(test.want, strings.Split(strings.TrimSpace(string(text)), "\n")); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
		})
	}
}

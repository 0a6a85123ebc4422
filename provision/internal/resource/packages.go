package resource

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/ospackage"
	"github.com/droverctl/drover/provision/plan"
)

// Packages is the resource for the OS packages that a host needs. A package counts as installed if its command
// exists. All packages form one resource, because apt and dnf allow only one installation at a time.
type Packages struct {
	Host     string
	Packages []ospackage.Package
	At       *diag.Range // the place in the inventory that asks for the packages
}

// PackagesID returns the ID of a host's packages.
func PackagesID(hostname string) plan.ID { return plan.NewID(hostname, "packages", "os") }

// Item returns the plan item, whose wanted state is that every package is installed.
func (p Packages) Item() plan.Item {
	want := plan.State{}
	for _, k := range p.Packages {
		want[k.Name] = "installed"
	}
	return plan.Item{ID: PackagesID(p.Host), Want: want, At: p.At}
}

// Scope returns the commands to look for on the host, by which Observe recognizes the packages.
func (p Packages) Scope() facts.Scope {
	return facts.Scope{Commands: ospackage.Commands(p.Packages)}
}

// Observe returns which packages are installed.
func (p Packages) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(PackagesID(p.Host))
	if err != nil {
		return nil, err
	}
	have := plan.State{}
	for _, k := range p.Packages {
		have[k.Name] = "missing"
		if snap.Commands[k.Command] {
			have[k.Name] = "installed"
		}
	}
	return have, nil
}

// installLimit allows for a slow mirror and for another apt that must finish first.
const installLimit = 10 * time.Minute

// Apply installs the missing packages. It does not upgrade, configure or start anything else.
func (p Packages) Apply(ctx context.Context, w Env, c plan.Change) error {
	h, err := w.Host(p.Host)
	if err != nil {
		return err
	}
	_, err = h.Run(ctx, host.Script{Text: wrapScript(p.script(c.Before)), Limit: installLimit}.Cmd())
	if err != nil {
		return fmt.Errorf("installing packages: %w", err)
	}
	return nil
}

// script returns the script that installs the missing packages. The services of the packages are
// masked meanwhile: otherwise they would start with their default configuration, also at the next
// boot. The mask is in /run, so that it disappears with a reboot if the run is killed.
func (p Packages) script(have plan.State) string {
	var names, rpms, services []string
	for _, k := range p.Packages {
		if have[k.Name] == "installed" {
			continue
		}
		names, rpms = append(names, k.Name), append(rpms, cmp.Or(k.RPM, k.Name))
		if k.Service != "" {
			services = append(services, k.Service)
		}
	}
	return fmt.Sprintf(`set -e
umask 022 # sudo-rs keeps the umask of the login
packages=%s rpms=%s services=%s
unmask() { for s in $services; do systemctl unmask --quiet --runtime "$s"; done; }
trap unmask EXIT
for s in $services; do systemctl mask --quiet --runtime "$s"; done
with_apt() {
  DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends \
    -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install -- $packages </dev/null
}
with_dnf() { dnf -q -y "$@" --setopt=install_weak_deps=False install -- $rpms </dev/null 2>&1 >/dev/null; }
# Unlike an installation, an update does not wait for another one, as at a machine's first boot.
update() {
  tries=60
  until said=$(LC_ALL=C apt-get -q update </dev/null 2>&1 >/dev/null); do
    case $said in
    *"Could not get lock"*) tries=$((tries - 1)) ;;
    *) tries=0 ;;
    esac
    [ $tries -gt 0 ] || { printf '%%s\n' "$said" >&2; exit 1; }
    sleep 5
  done
}
if command -v apt-get >/dev/null; then
  # The lists of a machine that was made today may be empty, or name what is gone.
  with_apt || { update; with_apt; }
elif command -v dnf >/dev/null; then
  # What it knows of its sources may be two days old, and name what is gone.
  said=$(with_dnf) || said=$(with_dnf --refresh) || {
    # It tells the passwords in a source's address, and all settings of one that lacks keys.
    printf '%%s\n' "$said" | sed -e 's|://[^/ ]*@|://|g' -e '/^Problem repository: /q' >&2
    exit 1
  }
else
  echo "there is neither apt-get nor dnf here: install $packages" >&2
  exit 1
fi
unmask
trap - EXIT
for s in $services; do systemctl disable --quiet "$s"; done
`, host.Quote(strings.Join(names, " ")), host.Quote(strings.Join(rpms, " ")), host.Quote(strings.Join(services, " ")))
}

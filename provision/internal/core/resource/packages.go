package resource

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/machine/probe"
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
func (p Packages) Scope() probe.Scope {
	return probe.Scope{Commands: ospackage.Commands(p.Packages)}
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
		if k.Installed(snap.Commands) {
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
	// apt and dnf download into their caches, and log each package that they unpack.
	advanced := growing(h, "/var/cache/apt", "/var/lib/apt/lists", "/var/log/dpkg.log", "/var/cache/dnf", "/var/cache/libdnf5", "/var/log/dnf.rpm.log")
	_, err = h.Run(ctx, host.Script{Text: host.Whole(p.script(c.Before)), Limit: installLimit}.Cmd().While(advanced))
	if err != nil {
		return fmt.Errorf("installing packages: %w", err)
	}
	return nil
}

//go:embed packages.sh
var packagesScript host.Code

// script returns the script that installs the missing packages.
func (p Packages) script(have plan.State) host.Code {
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
	return host.Header("packages", [][2]string{
		{"packages", strings.Join(names, " ")}, {"rpms", strings.Join(rpms, " ")}, {"services", strings.Join(services, " ")},
	}...) + packagesScript
}

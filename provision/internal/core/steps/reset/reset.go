package reset

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/machine/interference"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/plan"
)

var (
	//go:embed reset.sh
	functions host.Code
	//go:embed erase.sh
	eraseScript host.Code
	//go:embed look.sh
	lookScript host.Code
	//go:embed wipe.sh
	wipeScript host.Code
	//go:embed forget.sh
	forgetScript host.Code
)

// Host lists what drover may have installed on one host, so that a reset can find and remove it.
type Host struct {
	Name  string
	Units []string // systemd units
	Files []string
	// Networks are the destinations for which Calico's BGP daemon, BIRD, may have added routes: the cluster's networks
	// and those that the BIG-IPs announce. BIRD routes to other destinations are not Calico's, and are kept.
	Networks []netip.Prefix
	// WithBackups also removes etcd's snapshots and the API server's audit log.
	WithBackups bool
}

// networks returns the value of Host.Networks.
func networks(c *inventory.Cluster) []netip.Prefix {
	out := []netip.Prefix{c.PodCIDR, c.ServiceCIDR}
	for _, b := range c.BigIPs {
		out = append(out, b.Accept...)
	}
	return out
}

// Of collects the units and files of the named host from rs, the resources that drover installs for the inventory.
func Of(name string, rs []resource.Resource, c *inventory.Cluster) Host {
	h := Host{Name: name, Networks: networks(c)}
	for _, r := range rs {
		switch r := r.(type) {
		case resource.Unit:
			if r.Host == name {
				h.Units = append(h.Units, r.Name)
			}
		case resource.File:
			if r.Host == name {
				h.Files = append(h.Files, r.Path)
			}
		case resource.Shared:
			if r.Host == name {
				h.Files = append(h.Files, r.File.Path)
			}
		case resource.Program:
			if r.Host == name {
				h.Files = append(h.Files, r.UploadPath())
			}
		case resource.Fact:
			if r.Host == name {
				h.Files = append(h.Files, resource.FactPath)
			}
		case resource.Certificate:
			if r.Host == name {
				h.Files = append(h.Files, r.Cert.Cert.Path, r.Cert.Key.Path)
			}
		}
	}
	h.Files = append(append(h.Files, manifests.EtcdJoinPath, identity.RecoveryPath), manifests.HostServicePaths()...)
	// Unit files prove ownership, so the script removes them together with their units.
	h.Files = slices.DeleteFunc(h.Files, func(p string) bool { return path.Dir(p) == manifests.UnitDir })
	slices.Sort(h.Files)
	h.Files = slices.Compact(h.Files)
	slices.Sort(h.Units)
	h.Units = slices.Compact(h.Units)
	return h
}

// Trace is something that drover left on a host.
type Trace struct {
	Kind string // "unit", "file", "component", "data", "mount", "network", "note", "lock", "container", or Place
	Name string
}

// Place is the kind of a sentence that says where a directory really is that the operator has placed.
const Place = "place"

func (t Trace) String() string { return t.Kind + " " + t.Name }

// State returns the number of traces by kind as a plan state, or nil if there are none. Of Place it has the
// sentences, one on a line.
func State(traces []Trace) plan.State {
	count := map[string]int{}
	var places []string
	for _, t := range traces {
		if count[t.Kind]++; t.Kind == Place {
			places = append(places, t.Name)
		}
	}
	var state plan.State
	for kind, n := range count {
		if state == nil {
			state = plan.State{}
		}
		state[kind] = strconv.Itoa(n)
	}
	if places != nil {
		state[Place] = strings.Join(places, "\n")
	}
	return state
}

// marker starts each section header in the script's output.
const marker = "@@drover-reset@@ "

// Look lists what a wipe would remove from the host, and which directories it would keep.
func (h Host) Look(ctx context.Context, r host.Reader) (traces []Trace, kept []string, err error) {
	script := host.Script{Text: h.script("reset look", lookScript)}
	found, err := host.QuerySection(ctx, r, "looking for what drover made", script.Cmd(), marker, "traces")
	if err != nil {
		return nil, nil, err
	}
	for line := range strings.Lines(found.Body) {
		switch kind, name, ok := strings.Cut(strings.TrimSpace(line), " "); {
		case !ok:
		case kind == "kept":
			kept = append(kept, name)
		default:
			traces = append(traces, Trace{kind, name})
		}
	}
	return traces, kept, nil
}

// wipeLimit allows for units that stop slowly and for deleting images from a slow disk.
const wipeLimit = 10 * time.Minute

// Wipe removes what drover installed and verifies that nothing is left. unseen names the programs that the host lacks
// to look for Calico's rules and sets.
func (h Host) Wipe(ctx context.Context, w host.Writer) (unseen []string, _ error) {
	res, err := w.Run(ctx, host.Script{Text: h.script("reset", wipeScript), Limit: wipeLimit}.Cmd())
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(res.Stdout)) {
		if program, ok := strings.CutPrefix(strings.TrimSpace(line), "unseen "); ok {
			unseen = append(unseen, program)
		}
	}
	left, _, err := h.Look(ctx, w)
	if err != nil {
		return nil, fmt.Errorf("it was reset, but the result could not be verified: %w", err)
	}
	// This run still holds the lock. Forget removes its files.
	left = slices.DeleteFunc(left, func(t Trace) bool { return t.Kind == "lock" })
	if len(left) > 0 {
		return nil, fmt.Errorf("%s: it was reset, but this is still there: %s", h.Name, join(left))
	}
	return unseen, nil
}

// Forget removes drover's bookkeeping from a host: the cluster lock, its fencing counter (the epoch) and the
// run history. Call it after Wipe.
func Forget(ctx context.Context, c lock.Conn) error {
	res, err := c.RunUnfenced(ctx, host.Shell("drover-forget", eraseScript+forgetScript, membership.Dir, lock.Dir, lock.EpochDir, history.Dir))
	if err == nil && res.Exit != 0 {
		err = fmt.Errorf("%s: removing the fleet's lock: %w", c.Name(), res.Err())
	}
	return err
}

func join(traces []Trace) string {
	words := make([]string, len(traces))
	for i, t := range traces {
		words[i] = t.String()
	}
	return strings.Join(words, ", ")
}

// script returns a shell script: the comment name, the host's variables, the functions of reset.sh, and the commands in
// end.
func (h Host) script(name string, end host.Code) host.Code {
	var networks []string
	for _, n := range h.Networks {
		networks = append(networks, n.Masked().String())
	}
	return host.Header(name, [][2]string{
		{"marker", marker}, {"with_backups", host.Flag(h.WithBackups)}, {"units", strings.Join(h.Units, " ")},
		{"files", strings.Join(h.Files, "\n")}, {"dirs", strings.Join(h.dirs(), "\n")}, {"cidrs", strings.Join(networks, " ")},
	}...) + interference.OursScript() + interference.ChainsScript() + eraseScript + functions + end
}

// systemDirs lists system directories, which are never removed.
var systemDirs = []string{
	"/", "/etc", "/etc/sysctl.d", "/etc/modules-load.d", "/opt", "/run", "/run/netns", "/var", "/var/lib", "/var/log",
	"/etc/NetworkManager/conf.d", "/etc/systemd", "/etc/systemd/network",
}

// dirs returns the directories to remove if they are empty, innermost first.
func (h Host) dirs() []string {
	seen := map[string]bool{}
	// Directories that are not derived from h.Files. "/x" is a dummy file name, because the loop starts at the parent.
	made := []string{
		resource.OptDir + "/x", manifests.CNIConfDir + "/x", manifests.CNIBinDir + "/x",
		"/opt/containerd/bin/x", "/opt/containerd/lib/x", "/run/containerd/x", "/run/nri/x", "/run/nodeagent/x", "/var/lib/containerd/x",
		"/var/lib/kubelet/x", "/var/lib/cni/networks/x", "/var/lib/cni/results/x",
	}
	if slices.Contains(h.Units, manifests.EtcdUnit) {
		made = append(made, manifests.EtcdDataDir+"/x", manifests.AuditLogPath)
	}
	for _, f := range slices.Concat(h.Files, made) {
		for d := path.Dir(f); !slices.Contains(systemDirs, d); d = path.Dir(d) {
			seen[d] = true
		}
	}
	var out []string
	for d := range seen {
		out = append(out, d)
	}
	slices.Sort(out)
	slices.Reverse(out) // children before their parents
	return out
}

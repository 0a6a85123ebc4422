package fleettest

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// answer caches the last probe output of a host, so that benchmarks measure drover and not the simulation. text is
// reused while the script and the host's files, units and sysctls are unchanged.
type answer struct {
	script string
	files  map[string]hosttest.File
	units  map[string]hosttest.Unit
	sysctl map[string]string
	text   []byte
}

// probed simulates the read-only script with which drover inspects a host. It prints the state of the files, units
// and sysctls that the header names.
func (h *Host) probed(s *hosttest.State, c hosttest.Call) host.Result {
	a, well := &h.probe, h.Firewall.isWell() && !h.Full.Load()
	if well && a.script == string(c.Stdin) && maps.Equal(a.files, s.Files) && maps.Equal(a.units, s.Units) && maps.Equal(a.sysctl, s.Sysctls) {
		return host.Result{Stdout: a.text}
	}
	asked := c.Header()
	text := h.probeOutput(s, asked)
	if well && !asks(asked, "bird") && !asksClock(asked) { // BIRD's output depends on other hosts
		*a = answer{string(c.Stdin), maps.Clone(s.Files), maps.Clone(s.Units), maps.Clone(s.Sysctls), text}
	}
	return host.Result{Stdout: text}
}

// asks reports whether a probe has a section.
func asks(probe hosttest.Header, section string) bool {
	return slices.Contains(strings.Fields(probe.Vars["sections"]), section)
}

// machineID returns the content of /etc/machine-id. A replacement machine with the same name gets a new ID.
func (h *Host) machineID() string {
	if from := h.copyOf.Load(); from != nil {
		return from.machineID()
	}
	if h.generation > 0 {
		return digest(fmt.Sprint(h.Name, " ", h.generation))[:32]
	}
	return digest(h.Name)[:32]
}

// probeOutput returns what the probe script would print on a real host in state s.
func (h *Host) probeOutput(s *hosttest.State, asked hosttest.Header) []byte {
	var out strings.Builder
	if before := asked.Vars["nested"]; before != "" { // the script also reads the cluster's keys
		out.Write(bundle(s, hosttest.Call{Stdin: []byte(before)}).Stdout)
		out.WriteString("\n")
	}
	section := func(name string) { fmt.Fprintf(&out, "@@drover@@ %s\n", name) }
	section("values")
	fmt.Fprintf(&out, "==> /etc/machine-id <==\n%s\n\n==> /proc/sys/kernel/hostname <==\n%s\n", h.machineID(), h.Name)
	for _, file := range asked.Lines("values") {
		switch file {
		case "/proc/meminfo":
			fmt.Fprintf(&out, "\n==> %s <==\nMemTotal:       %d kB\n", file, memoryKiB)
		case "/sys/devices/system/cpu/online":
			fmt.Fprintf(&out, "\n==> %s <==\n0-%d\n", file, cores-1)
		}
		if key, ok := strings.CutPrefix(file, "/proc/sys/"); ok && file != "/proc/sys/kernel/hostname" {
			v, set := s.Sysctls[strings.ReplaceAll(key, "/", ".")]
			if !set {
				v = "0"
			}
			fmt.Fprintf(&out, "\n==> %s <==\n%s\n", file, v)
		}
	}
	fmt.Fprintf(&out, "\n%s\n", nodeIP(s))
	section("files")
	for _, n := range inScope(s, asked.Lines("trees"), asked.Lines("paths")) {
		printFile(&out, n, s.Files[n])
	}
	section("certificates")
	for _, n := range asked.Lines("pairs") {
		if text, there := certificates(s, n); there {
			fmt.Fprintf(&out, ">%s\n%s", n, text)
		}
	}
	if asks(asked, "digests") {
		section("digests")
		for _, n := range inScope(s, asked.Lines("digested"), nil) {
			if f := s.Files[n]; f.Kind == hosttest.Regular {
				fmt.Fprintf(&out, "%s  %s\n", digest(f.Content), n)
			}
		}
	}
	section("units")
	for _, u := range asked.Lines("units") {
		printUnit(&out, s, u)
	}
	section("proxies")
	section("running")
	out.WriteString(dropIns(s) + hostServices(s))
	if asked.Vars["firewall"] != "" {
		out.WriteString(h.Firewall.lines(s))
	}
	section("commands")
	for _, c := range asked.Lines("commands") {
		fmt.Fprintln(&out, c)
	}
	section("bird")
	if asks(asked, "bird") {
		out.Write(h.bird(s, hosttest.Call{}).Stdout)
	}
	if asks(asked, "vitals") {
		section("vitals")
		out.WriteString(h.vitals(asked))
	}
	section("end")
	return []byte(out.String())
}

// large reports whether a file is a program, which a real probe hashes only on request.
func large(name string) bool {
	return strings.HasPrefix(name, "/opt/drover/") && !strings.HasSuffix(name, ".drover")
}

// inScope returns the paths that exist of those in whole trees, and of single ones.
func inScope(s *hosttest.State, trees, single []string) []string {
	found := map[string]bool{}
	for _, tree := range trees {
		for _, n := range s.Below(tree) {
			found[n] = true
		}
	}
	for _, n := range single {
		if _, there := s.Files[n]; there {
			found[n] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// printFile prints a file's metadata, its digest and, for the files that drover reads, its lines.
func printFile(out *strings.Builder, name string, f hosttest.File) {
	kind := 0x8000 // the file type bits of st_mode: S_IFREG, S_IFDIR or S_IFLNK
	switch f.Kind {
	case hosttest.Directory:
		kind = 0x4000
	case hosttest.Symlink:
		kind = 0xa000
	}
	fmt.Fprintf(out, "=%x %s %d %s %s\n", kind|int(f.Mode.Perm()), f.Owner, len(f.Content), stamp(f), name)
	if f.Kind == hosttest.Symlink {
		fmt.Fprintf(out, ">%s\x00%s\n", name, f.Target)
	}
	if f.Kind != hosttest.Regular {
		return
	}
	if !large(name) {
		fmt.Fprintf(out, "%s  %s\n", digest(f.Content), name)
	}
	if strings.HasSuffix(name, "/hosts.toml") && strings.Contains(f.Content, manifests.Written) {
		fmt.Fprintf(out, "%s\x00%s\n", name, manifests.Written)
	}
	if strings.HasSuffix(name, ".crt") || strings.HasSuffix(name, ".drover") || strings.HasSuffix(name, "/haproxy.cfg") || strings.HasSuffix(name, "/drover.json") ||
		name == manifests.ControllerUnitPath {
		for line := range strings.Lines(f.Content) {
			fmt.Fprintf(out, "%s\x00%s\n", name, strings.TrimSuffix(line, "\n"))
		}
	}
}

// printUnit prints a unit's properties as `systemctl show` does.
func printUnit(out *strings.Builder, s *hosttest.State, name string) {
	u := s.Units[name]
	load, active, enabled, file := "not-found", "inactive", "", manifests.UnitDir+"/"+name
	if _, there := s.Files[file]; there {
		load, enabled = "loaded", "disabled"
		if u.Active {
			active = "active"
		}
		if u.Enabled {
			enabled = "enabled"
		}
	} else {
		file = ""
	}
	sub := ""
	if !u.Active && u.FailStart != "" { // drover's units have Restart=always
		active, sub = "activating", "auto-restart"
	}
	fmt.Fprintf(out, "Id=%s\nLoadState=%s\nActiveState=%s\nSubState=%s\nUnitFileState=%s\nNeedDaemonReload=no\nFragmentPath=%s\n\n", name, load, active, sub, enabled, file)
}

func fileMode(m uint64) fs.FileMode { return fs.FileMode(m) & fs.ModePerm }

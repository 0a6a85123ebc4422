package fleettest

import (
	"path"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// link returns a symlink to target.
func link(s *hosttest.State, target string) hosttest.File {
	return hosttest.File{Kind: hosttest.Symlink, Target: target, Mode: 0o777, Owner: "root:root", Mtime: s.Now}
}

// switchRelease simulates the upgrade script that points a program's "current" symlink to a version that is
// already unpacked on the host.
func switchRelease(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	dir, version := v["dir"], v["version"]
	record := s.Files[path.Join(dir, version, "record.drover")].Content
	// The first line of record.drover is the digest of the release file that the version was unpacked from.
	if archive, _, _ := strings.Cut(record, "\n"); archive != v["digest"] {
		return host.Result{Exit: 1, Stderr: []byte(dir + "/" + version + " is not the release that is wanted\n")}
	}
	if v["final"] == "" { // keep the old version for a rollback
		s.Files[path.Join(dir, "previous")] = s.Files[path.Join(dir, "current")]
	}
	s.Files[path.Join(dir, "current")] = link(s, version)
	return host.Result{}
}

// switchBack simulates the rollback script, which restores the previous versions of a unit's programs and
// restarts the unit.
func (h *Host) switchBack(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	var back []string
	for _, program := range strings.Fields(v["programs"]) {
		dir := path.Join(v["top"], program)
		previous, there := s.Files[path.Join(dir, "previous")]
		if !there {
			continue
		}
		s.Files[path.Join(dir, "current")] = previous
		delete(s.Files, path.Join(dir, "previous"))
		back = append(back, program, previous.Target)
	}
	if len(back) == 0 {
		return host.Result{}
	}
	res := h.start(s, v["unit"], false)
	res.Stdout = []byte(strings.Join(back, " ") + "\n")
	return res
}

// broken reports whether a unit's program is at the version that the test has set as Fleet.BrokenRelease.
func (h *Host) broken(s *hosttest.State, unit string) bool {
	program := strings.TrimSuffix(unit, ".service")
	version := s.Files[path.Join("/opt/drover", program, "current")].Target
	return version != "" && h.fleet.BrokenRelease == program+" "+version
}

// GoneGate is the one setting that a simulated program refuses in a trial: a feature gate that Kubernetes 1.37 has dropped.
const GoneGate = "SidecarContainers"

// trial simulates the script that starts programs to see which settings they take. Like real ones, they refuse the
// settings that drover makes up.
func trial(_ *hosttest.State, c hosttest.Call) host.Result {
	var out strings.Builder
	for line := range strings.Lines(string(c.Stdin)) {
		if !strings.HasPrefix(line, "ask ") {
			continue
		}
		out.WriteString("@@drover-trial@@ matches\n")
		switch {
		case strings.Contains(line, ".json"):
			out.WriteString(`unknown field \"droverNoSuchField` + "\n")
		case strings.Contains(line, "drover-no-such"), strings.Contains(line, "DroverNoSuch"), strings.Contains(line, "apps/v0"),
			strings.Contains(line, GoneGate) && strings.Contains(line, "/1.37."):
			out.WriteString("unknown\n")
		}
	}
	return host.Result{Stdout: []byte(out.String() + "@@drover-trial@@ end\n")}
}

// keepSnapshot simulates the script that makes the snapshot c.Argv[1] the only one in the directory c.Argv[2].
func keepSnapshot(s *hosttest.State, c hosttest.Call) host.Result {
	for _, old := range s.Below(c.Argv[2]) {
		delete(s.Files, old)
	}
	if err := s.Put(path.Join(c.Argv[2], path.Base(c.Argv[1])), s.Files[c.Argv[1]].Content, 0o600, "root:root"); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	return host.Result{}
}

// cordonOwners returns the managedFields of a Node after a request has set spec.unschedulable. A manager that applies
// it becomes one of its owners, and all lose it with the cordon.
func cordonOwners(fields any, manager string, applied, cordoned bool) []any {
	all, _ := fields.([]any)
	all = slices.DeleteFunc(slices.Clone(all), func(entry any) bool {
		return !cordoned && entry.(object)["fieldsV1"].(object)["f:spec"] != nil
	})
	if applied {
		all = append(all, object{"manager": manager, "operation": "Apply", "fieldsType": "FieldsV1", "fieldsV1": object{"f:spec": object{"f:unschedulable": object{}}}})
	}
	return all
}

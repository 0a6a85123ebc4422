package fleettest

import (
	"path"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/host/hosttest"
)

// link returns a symlink to target.
func link(s *hosttest.State, target string) hosttest.File {
	return hosttest.File{Kind: hosttest.Symlink, Target: target, Mode: 0o777, Owner: "root:root", Mtime: s.Now}
}

// switchRelease simulates the upgrade script that points a program's "current" symlink to a version that is
// already unpacked on the host.
func switchRelease(s *hosttest.State, script string) host.Result {
	dir, version := between(script, "\ncd ", "\n"), between(script, `"$(head -n 1 `, "/record.drover)")
	record, wanted := s.Files[path.Join(dir, version, "record.drover")].Content, between(script, `" != `, " ]")
	// The first line of record.drover is the digest of the release file that the version was unpacked from.
	if archive, _, _ := strings.Cut(record, "\n"); archive != wanted {
		return host.Result{Exit: 1, Stderr: []byte(dir + "/" + version + " is not the release that is wanted\n")}
	}
	if strings.Contains(script, " .previous\n") { // keep the old version for a rollback
		s.Files[path.Join(dir, "previous")] = s.Files[path.Join(dir, "current")]
	}
	s.Files[path.Join(dir, "current")] = link(s, version)
	return host.Result{}
}

// switchBack simulates the rollback script, which restores the previous versions of a unit's programs and
// restarts the unit.
func (h *Host) switchBack(s *hosttest.State, script string) host.Result {
	var back []string
	for _, program := range strings.Fields(between(script, "\nfor program in ", ";")) {
		dir := path.Join("/opt/drover", program)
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
	res := h.start(s, between(script, "systemctl restart ", "\n"), false)
	res.Stdout = []byte(strings.Join(back, " ") + "\n")
	return res
}

// broken reports whether a unit's program is at the version that the test has set as Fleet.BrokenRelease.
func (h *Host) broken(s *hosttest.State, unit string) bool {
	program := strings.TrimSuffix(unit, ".service")
	version := s.Files[path.Join("/opt/drover", program, "current")].Target
	return version != "" && h.fleet.BrokenRelease == program+" "+version
}

package probe

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// parse parses the output of a probe, the read-only shell script that reports a host's state in named sections.
// shared deduplicates strings across hosts. sent is when the probe was sent.
func parse(out host.Output, shared *interner, sent time.Time) (Snapshot, error) {
	s := parser{interner: shared, sent: sent, Snapshot: Snapshot{
		Files: map[string]File{}, Dirs: map[string]File{}, Texts: map[string]string{},
		Units: map[string]Unit{}, Sysctls: map[string]string{}, Commands: map[string]bool{},
	}}
	for _, part := range out.Sections {
		if part.Name == "trouble" { // the script hit an error, so the snapshot would be incomplete
			return s.Snapshot, errors.New(part.Args)
		}
		if err := s.section(part.Name, part.Body); err != nil {
			return s.Snapshot, fmt.Errorf("section %s: %w", part.Name, err)
		}
	}
	return s.Snapshot, nil
}

func (s *parser) section(name, body string) error {
	switch name {
	case "values":
		s.values(body)
	case "files", "digests":
		return s.files(body)
	case "certificates": // for each file, a line with ">" and its name, and then its text
		for file := range strings.SplitSeq(strings.TrimPrefix(body, ">"), "\n>") {
			if name, text, _ := strings.Cut(file, "\n"); name != "" {
				s.Texts[s.intern(name)] = strings.Clone(text)
			}
		}
	case "units":
		s.units(body)
	case "proxies": // units that run with a proxy that they would not get after a restart
		for _, name := range strings.Fields(body) {
			u := s.Units[name]
			u.Proxy = true
			s.Units[s.intern(name)] = u
		}
	case "running":
		s.running(body)
	case "vitals":
		s.Running.Vitals, s.Running.VitalsErr = hostfacts.ParsePart(strings.Clone(body), s.sent, time.Now())
	case "commands":
		for _, c := range strings.Fields(body) {
			s.Commands[s.intern(c)] = true
		}
	case "bird":
		if !strings.HasPrefix(body, noBIRD) {
			s.BIRD = strings.Clone(strings.TrimRight(body, "\n"))
		}
	default:
		return fmt.Errorf("unknown section")
	}
	return nil
}

// values parses the output of `head -v -n 1` for several files: for each, a line `==> NAME <==` followed by the
// file's first line. The output of askAddress follows.
func (s *parser) values(body string) {
	var of string
	for line := range strings.Lines(body) {
		line = strings.TrimRight(line, "\n")
		if name, ok := strings.CutPrefix(line, "==> "); ok {
			of = strings.TrimSuffix(name, " <==")
			continue
		}
		if line == "" { // between two files
			continue
		}
		key, sysctl := strings.CutPrefix(of, sysctls)
		switch {
		case strings.HasPrefix(line, addressFlag):
			s.Address, _ = netip.ParseAddr(line[len(addressFlag):]) // an edited unit tells none
		case of == machineID:
			s.MachineID = strings.Clone(line)
		case of == hostname:
			s.Hostname = strings.Clone(line)
		case of == memory:
			s.Memory = memTotal(line)
		case of == processors:
			s.CPUs = ranges(line)
		case sysctl:
			s.Sysctls[s.intern(strings.ReplaceAll(key, "/", "."))] = s.intern(strings.Join(strings.Fields(line), " "))
		}
	}
}

// memTotal parses `MemTotal:       24689752 kB`. It returns 0 for another format.
func memTotal(line string) int64 {
	words := strings.Fields(line)
	if len(words) != 3 || words[0] != "MemTotal:" || words[2] != "kB" {
		return 0
	}
	kib, err := strconv.ParseInt(words[1], 10, 64)
	if err != nil {
		return 0
	}
	return kib << 10
}

// ranges returns the number of CPUs in a list such as 0-3,8. It returns 0 for another format.
func ranges(line string) (n int) {
	for part := range strings.SplitSeq(line, ",") {
		first, last, many := strings.Cut(part, "-")
		a, err := strconv.Atoi(first)
		b := a
		if many && err == nil {
			b, err = strconv.Atoi(last)
		}
		if err != nil || b < a {
			return 0
		}
		n += b - a + 1
	}
	return n
}

// files parses the properties of files, their digests, and the lines of text files, in any order.
func (s *parser) files(body string) error {
	if len(s.Files) == 0 {
		s.Files = make(map[string]File, strings.Count(body, "\n=8")+strings.Count(body, "\n=a")) // regular files and links
	}
	err := host.EachLine(body, func(line string) error {
		if stat, ok := strings.CutPrefix(line, "="); ok {
			return s.file(stat)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.contents(body); err != nil {
		return err
	}
	for name, f := range s.Files {
		if f.Size == 0 && f.Link == "" && isText(name) { // an empty file has no lines in the output
			s.Texts[name] = ""
		}
	}
	return nil
}

// contents adds link targets, digests and texts to the files that were parsed before.
func (s *parser) contents(body string) error {
	current, lines := "", make([]byte, 0, 4<<10) // the text file that is being read, with a newline after each line
	flush := func() {
		if len(lines) > 0 {
			s.Texts[s.intern(current)] = s.internBytes(lines[:len(lines)-1])
		}
		lines = lines[:0]
	}
	defer flush()
	return host.EachLine(body, func(line string) error {
		name, text, isPair := strings.Cut(line, "\x00")
		switch {
		case line[0] == '=': // output of stat, which files has parsed
		case line[0] == '>': // a symbolic link: its name, a zero byte and its target
			if f, ok := s.Files[name[1:]]; ok {
				f.Link = s.intern(text)
				s.Files[s.intern(name[1:])] = f // assigning also replaces the map's key, so intern it
			}
		case isPair: // a line of a text file: the file's name, a zero byte and the line
			if name != current {
				flush()
				current = name
				if earlier, ok := s.Texts[name]; ok {
					lines = append(append(lines, earlier...), '\n')
				}
			}
			lines = append(append(lines, text...), '\n')
		default: // output of sha256sum
			name, sum, err := digest(line)
			if err != nil {
				return err
			}
			if f, ok := s.Files[name]; ok {
				f.SHA256 = s.intern(sum)
				s.Files[s.intern(name)] = f
			}
		}
		return nil
	})
}

// isText reports whether the probe prints the content of a file with this name.
func isText(name string) bool {
	return slices.ContainsFunc(textNames(), func(pattern string) bool {
		ok, err := path.Match(pattern, path.Base(name))
		return ok && err == nil
	})
}

// file parses a line of stat: mode (hexadecimal, with the file type), owner, size, stamp and name.
func (s *parser) file(line string) error {
	fields := [5]string{4: line} // the last one is the rest of the line
	for i := range 4 {
		var ok bool
		if fields[i], fields[4], ok = strings.Cut(fields[4], " "); !ok {
			return fmt.Errorf("line %q", line)
		}
	}
	mode, err := strconv.ParseUint(fields[0], 16, 32)
	if err != nil {
		return fmt.Errorf("line %q: %w", line, err)
	}
	size, err := strconv.ParseInt(fields[2], 10, 64)
	if err != nil {
		return fmt.Errorf("line %q: %w", line, err)
	}
	name := s.intern(fields[4])
	if !strings.HasPrefix(name, "/") { // a misread name would look like a missing file
		return fmt.Errorf("line %q: the name is not absolute", line)
	}
	f := File{Mode: fs.FileMode(mode & 0o7777), Owner: s.intern(fields[1]), Size: size, Stamp: strings.Clone(fields[3])}
	const typeMask, typeDir, typeFile, typeLink = 0xf000, 0x4000, 0x8000, 0xa000
	switch mode & typeMask {
	case typeDir:
		s.Dirs[name] = f
	case typeLink, typeFile:
		s.Files[name] = f
	}
	return nil
}

// digest parses a line of sha256sum. If it starts with a backslash, backslashes in the name are
// doubled.
func digest(line string) (name, sum string, err error) {
	sum, name, ok := strings.Cut(line, "  ")
	if hex, escaped := strings.CutPrefix(sum, `\`); escaped {
		sum, name = hex, strings.ReplaceAll(name, `\\`, `\`)
	}
	if !ok || len(sum) != 64 {
		return "", "", fmt.Errorf("line %q", line)
	}
	return name, "sha256:" + sum, nil
}

// withoutFiles is a systemd unit that exists on every host and has no unit file. It serves to detect false
// reports of NeedDaemonReload: after any unit is enabled, systemd 257 (but not 252) sets that flag on all units
// until the next daemon-reload. If it is set on this unit, it is ignored for all units. This unit is queried
// both before and after the others, because the flag may change in between.
const withoutFiles = "init.scope"

// units parses the output of `systemctl show`, which has one block per unit.
func (s *parser) units(body string) {
	enabled := false // a unit was enabled since the last daemon-reload
	for _, block := range strings.Split(body, "\n\n") {
		kv := host.Pairs(block)
		if kv["Id"] == withoutFiles {
			enabled = enabled || kv["NeedDaemonReload"] == "yes"
		}
		if kv["Id"] == "" || kv["Id"] == withoutFiles {
			continue
		}
		restarts, _ := strconv.Atoi(cmp.Or(kv["NRestarts"], "0")) // only services have it
		s.Units[s.intern(kv["Id"])] = Unit{
			Load: s.intern(kv["LoadState"]), Active: s.intern(kv["ActiveState"]), Sub: s.intern(kv["SubState"]), Enabled: s.intern(kv["UnitFileState"]),
			Reload: kv["NeedDaemonReload"] == "yes", Fragment: s.intern(kv["FragmentPath"]), Restarted: restarts > 1,
		}
	}
	if enabled {
		for name, u := range s.Units {
			u.Reload = false
			s.Units[name] = u
		}
	}
}

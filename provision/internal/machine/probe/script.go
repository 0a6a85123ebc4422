package probe

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
)

var (
	// probeScript runs the function section_NAME for each name in $sections. A section named "trouble" fails the probe.
	//
	//go:embed probe.sh
	probeScript host.Code

	// filesScript reads Trees and Paths. Its output has four kinds of lines: the properties of a file, after "="; the
	// name and target of a link, after ">" and separated by a zero byte; the digest of a small file, in the format of
	// sha256sum; and a line of a text file, after the file's name and a zero byte.
	//
	// A single find produces them without starting a shell, which could print text of its own. Directories in Paths are
	// read by a separate stat, because find would descend into them. Missing files are passed to find too, so that it
	// reports why it cannot read them. Its other errors are trouble. Read errors of grep and sha256sum are that only for
	// drover's state files (*.drover). Any other unreadable file is treated as differing from its wanted content.
	//
	// File names with a newline are skipped; drover does not create any. Names are printed unquoted (stat's %n, not
	// %N), because implementations of these tools quote differently.
	//
	//go:embed files.sh
	filesScript host.Code

	//go:embed digests.sh
	digestsScript host.Code
	//go:embed units.sh
	unitsScript host.Code
)

// marker starts the line of a section. It is long enough not to occur by chance.
const marker = "@@drover@@ "

// The files of which a probe reads the first line.
const (
	machineID = "/etc/machine-id"
	hostname  = "/proc/sys/kernel/hostname"
	sysctls   = "/proc/sys/"
	// The first lines of these files have the memory and the CPUs of the machine.
	memory     = "/proc/meminfo"
	processors = "/sys/devices/system/cpu/online"
)

// addressFlag has the host's address in the kubelet's unit. probe.sh prints it on a line of its own.
const addressFlag = "--node-ip="

// textNames returns the name patterns of the files whose content files.sh prints.
func textNames() []string {
	return []string{"*.crt", "*.drover", "haproxy.cfg", "drover.json", manifests.ControllerUnit}
}

// Script returns the shell script of the probe. Its output has sections, which start with a line
// with the marker and a name. The last section shows that the output is complete. The script uses
// only a few processes, because they are the main cost of a probe on the host.
func (s Scope) Script() host.Code { return s.script("").text }

// script is a shell script and the names of the sections that its output must have.
type script struct {
	text     host.Code
	sections []string
	scope    *Scope
}

// script returns the probe with the sections that the scope needs, and without the code of the others. If before is
// not empty, it runs first, in a subshell.
func (s Scope) script(before host.Code) script {
	var sections []string
	var code host.Code
	variables := [][2]string{{"marker", marker}, {"nested", string(before)}}
	section := func(name string, functions host.Code, values ...[2]string) {
		sections, variables = append(sections, name), append(variables, values...)
		code += functions
	}

	values := []string{machineID, hostname, memory, processors}
	for _, key := range s.Sysctls {
		values = append(values, sysctls+strings.ReplaceAll(key, ".", "/"))
	}
	section("values", "", list("values", values), [2]string{"kubelet_unit", manifests.UnitDir + "/" + manifests.KubeletUnit})
	if len(s.Trees)+len(s.Paths) > 0 {
		section("files", filesScript, list("trees", s.Trees), list("paths", s.Paths), [2]string{"digest_kib", strconv.Itoa(DigestLimit / 1024)})
	}
	if pairs := s.keyPairs(); len(pairs) > 0 {
		section("certificates", pki.PrintCertificates(), list("pairs", pairs))
	}
	if len(s.Digested) > 0 {
		section("digests", digestsScript, list("digested", s.Digested))
	}
	if len(s.Units) > 0 {
		section("units", unitsScript, list("units", slices.Concat([]string{withoutFiles}, s.Units, []string{withoutFiles})))
		section("proxies", "")
		functions, values := s.running()
		section("running", functions, values...)
	}
	if len(s.Commands) > 0 {
		section("commands", "", list("commands", s.Commands))
	}
	if s.BIRD {
		section("bird", birdScript)
	}
	needed := sections
	if s.Vitals != "" { // a probe does not fail without it
		section("vitals", "", [2]string{"vitals", string(s.Vitals)})
	}
	header := host.Header("probe", append(variables, [2]string{"sections", strings.Join(sections, " ")})...)
	return script{header + code + probeScript, needed, &s}
}

// list returns a variable with an item on each line. An item with a newline is left out: it would be taken for two.
func list(name string, items []string) [2]string {
	items = slices.DeleteFunc(slices.Clone(items), func(item string) bool { return strings.Contains(item, "\n") })
	return [2]string{name, strings.Join(items, "\n")}
}

// keyPairs returns those of Paths in which a kubelet keeps a certificate with its key. Their text is what
// pki.PrintCertificates prints. Links are followed.
func (s Scope) keyPairs() (paths []string) {
	for _, p := range s.Paths {
		if strings.HasSuffix(p, "-current.pem") {
			paths = append(paths, p)
		}
	}
	return paths
}

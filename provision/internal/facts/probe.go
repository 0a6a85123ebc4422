package facts

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/survey"
)

// Scope selects what a probe reads. A probe is a read-only shell script that reports a host's state.
type Scope struct {
	// Trees are directories to read recursively.
	Trees []string
	// Digested are directories whose files are all digested, whatever their size.
	Digested []string
	// Paths are single files or directories.
	Paths    []string
	Units    []string // systemd units whose state is read
	Sysctls  []string // keys of kernel settings
	Commands []string // programs to look for in PATH
	// BIRD includes the sessions of BIRD, Calico's BGP daemon.
	BIRD bool
	// PodNetwork, if valid, includes the routes, links and mounts that pods need. Units must have kube-proxy.
	PodNetwork netip.Prefix
	// Vitals, if not empty, is the part of the survey that fills Running.Vitals.
	Vitals survey.Part
}

// And returns the union of both scopes.
func (s Scope) And(o Scope) Scope { return Union(s, o) }

// Covers reports whether s lists everything that o lists.
func (s Scope) Covers(o Scope) bool {
	has := func(all, some []string) bool {
		return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
	}
	return (s.BIRD || !o.BIRD) && has(s.Paths, o.Paths) && has(s.Trees, o.Trees) && has(s.Digested, o.Digested) &&
		has(s.Units, o.Units) && has(s.Sysctls, o.Sysctls) && has(s.Commands, o.Commands)
}

// Union returns the union of scopes, without duplicates.
func Union(scopes ...Scope) Scope {
	var all Scope
	for _, s := range scopes {
		all.Trees, all.Paths = append(all.Trees, s.Trees...), append(all.Paths, s.Paths...)
		all.Units, all.Sysctls = append(all.Units, s.Units...), append(all.Sysctls, s.Sysctls...)
		all.Commands, all.BIRD = append(all.Commands, s.Commands...), all.BIRD || s.BIRD
		all.Digested, all.PodNetwork = append(all.Digested, s.Digested...), cmp.Or(all.PodNetwork, s.PodNetwork)
		all.Vitals = cmp.Or(all.Vitals, s.Vitals)
	}
	for _, list := range []*[]string{&all.Trees, &all.Digested, &all.Paths, &all.Units, &all.Sysctls, &all.Commands} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	return all
}

// digestLimit is the time limit of a probe that digests binaries: hundreds of megabytes, on a
// disk that is also used by others.
const digestLimit = 10 * time.Minute

// Probe runs the probe script for s on a host and returns the parsed result.
func Probe(ctx context.Context, h host.Reader, s Scope) (Snapshot, error) {
	snap, _, err := ProbeAfter(ctx, h, s, "")
	return snap, err
}

// Prober probes many hosts. It keeps the scripts of the last scopes, because most hosts of a cluster have
// the same one. Its snapshots share equal strings.
type Prober struct {
	mu      sync.Mutex
	recent  []recent
	strings interner
	buffers sync.Pool // of *[]byte, for the output of scripts
}

type recent struct {
	scope  Scope
	script script
}

// outputSize is enough bytes for the output of a worker's probe.
const outputSize = 32 << 10

// mostRecent is how many scripts a Prober keeps: one for masters, one for workers, and a few for hosts that need
// another scope than the rest of their role.
const mostRecent = 8

// Probe is like the function Probe, but reuses cached scripts and strings.
func (p *Prober) Probe(ctx context.Context, h host.Reader, s Scope) (Snapshot, error) {
	snap, _, err := p.probe(ctx, h, p.script(s))
	return snap, err
}

func (p *Prober) script(s Scope) script {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.recent {
		if r.scope.equal(s) {
			return r.script
		}
	}
	made := recent{s, s.script("")}
	p.recent = append([]recent{made}, p.recent[:min(len(p.recent), mostRecent-1)]...)
	return made.script
}

func (s Scope) equal(o Scope) bool {
	return s.BIRD == o.BIRD && s.PodNetwork == o.PodNetwork && slices.Equal(s.Paths, o.Paths) && slices.Equal(s.Trees, o.Trees) && slices.Equal(s.Digested, o.Digested) &&
		slices.Equal(s.Units, o.Units) && slices.Equal(s.Sysctls, o.Sysctls) && slices.Equal(s.Commands, o.Commands) && s.Vitals == o.Vitals
}

// ProbeAfter runs another script before the probe, with the same command, and returns its output.
// The exit code of that script is ignored.
func ProbeAfter(ctx context.Context, h host.Reader, s Scope, before string) (Snapshot, []byte, error) {
	return new(Prober).probe(ctx, h, s.script(before))
}

func (p *Prober) probe(ctx context.Context, h host.Reader, s script) (Snapshot, []byte, error) {
	cmd := host.Script{Text: s.text}.Cmd()
	buffer, _ := p.buffers.Get().(*[]byte)
	if buffer == nil {
		buffer = new(make([]byte, 0, outputSize))
	}
	cmd.Buffer = *buffer
	if len(s.scope.Digested) > 0 {
		cmd.Limit = digestLimit
	}
	var out host.Output
	sent := time.Now()
	snap, err := host.Query(ctx, h, "probe the host", cmd, func(res host.Result) (_ Snapshot, err error) {
		defer p.buffers.Put(buffer) // the output is copied
		if out, err = res.Output(marker, s.sections...); err != nil {
			return Snapshot{}, err
		}
		return parse(out, &p.strings, sent)
	})
	if err != nil {
		return Snapshot{}, nil, err
	}
	snap.Host, snap.Scope = h.Name(), s.scope
	return snap, []byte(out.Before), nil
}

// Script returns the shell script of the probe. Its output has sections, which start with a line
// with the marker and a name. The last section shows that the output is complete. The script uses
// only a few processes, because they are the main cost of a probe on the host.
func (s Scope) Script() string {
	return s.script("").text
}

// script is a shell script and the names of the sections of its output.
type script struct {
	text     string
	sections []string
	scope    *Scope
}

// script builds the probe script. If before is not empty, it runs first, in a subshell.
func (s Scope) script(before string) script {
	var sections []string
	var b strings.Builder
	b.Grow(8 << 10)
	b.WriteString(host.Header("probe") + "cd /\n") // find fails in an unreadable working directory
	if before != "" {
		b.WriteString("(\n" + before + ")\n")
	}
	b.WriteString("echo\n") // the other script may have printed an incomplete line
	section := func(name, commands string) {
		fmt.Fprintf(&b, "echo '%s%s'\n%s\n", marker, name, commands)
		sections = append(sections, name)
	}

	// Use head rather than the shell's read: some shells read byte by byte, and then get only the first byte of
	// these kernel files.
	values := []string{machineID, hostname, memory, processors}
	for _, key := range s.Sysctls {
		values = append(values, sysctls+strings.ReplaceAll(key, ".", "/"))
	}
	section("values", "head -v -n 1 -- "+strings.Join(quoted(values), " ")+" 2>/dev/null\n"+askAddress)
	if len(s.Trees)+len(s.Paths) > 0 {
		section("files", s.files())
	}
	if pairs := s.keyPairs(); len(pairs) > 0 {
		section("certificates", "for p in "+strings.Join(quoted(pairs), " ")+`; do [ -f "$p" ] || continue; echo ">$p"; `+pki.PrintCertificates+` "$p"; done`)
	}
	if len(s.Digested) > 0 {
		section("digests", s.digests())
	}
	if len(s.Units) > 0 {
		const show = "systemctl show --property=Id,LoadState,ActiveState,SubState,UnitFileState,NeedDaemonReload,FragmentPath,MainPID,NRestarts"
		asked := strings.Join(quoted(slices.Concat([]string{withoutFiles}, s.Units, []string{withoutFiles})), " ")
		section("units", "units=$("+show+" -- "+asked+"\n) || "+silentSystemd+"\nprintf '%s\\n' \"$units\"")
		section("proxies", proxies)
		section("running", s.running())
	}
	if len(s.Commands) > 0 {
		section("commands", fmt.Sprintf(`PATH=$PATH:/usr/sbin:/sbin; for c in %s; do command -v "$c" >/dev/null 2>&1 && echo "$c"; done`,
			strings.Join(quoted(s.Commands), " ")))
	}
	if s.BIRD {
		section("bird", askBIRD+`bird 2>&1 || echo "exit code $?"`)
	}
	if s.Vitals != "" { // not among the sections without which a probe fails
		fmt.Fprintf(&b, "echo '%svitals'\n%s\n", marker, s.Vitals)
	}
	fmt.Fprintf(&b, "echo '%send'\nexit 0\n", marker)
	return script{b.String(), sections, &s}
}

// The files of which a probe reads the first line.
const (
	machineID = "/etc/machine-id"
	hostname  = "/proc/sys/kernel/hostname"
	sysctls   = "/proc/sys/"
	// The first lines of these files have the memory and the CPUs of the machine.
	memory     = "/proc/meminfo"
	processors = "/sys/devices/system/cpu/online"
)

// askAddress prints the flag with the host's address from the kubelet's unit, on a line of its own.
const (
	addressFlag = "--node-ip="
	askAddress  = "echo; grep -so -e '" + addressFlag + "[0-9a-f.:]*' " + manifests.UnitDir + "/" + manifests.KubeletUnit
)

// silentSystemd is the script fragment that runs if `systemctl show` fails. It prints systemctl's error in a
// section named "trouble", which fails the probe.
const silentSystemd = `echo "` + marker + `trouble systemd does not tell of its units: $(systemctl show --property=Version 2>&1 >/dev/null)"`

// marker starts the line of a section. It is long enough not to occur by chance.
const marker = "@@drover@@ "

// files returns the script that reads Trees and Paths. Its output has four kinds of lines: the properties of a
// file, after "="; the name and target of a link, after ">" and separated by a zero byte; the digest of a small
// file, in the format of sha256sum; and a line of a text file, after the file's name and a zero byte.
//
// A single find produces them without starting a shell, which could print text of its own. Directories in Paths are
// read by a separate stat, because find would descend into them. Missing files are passed to find too, so that it
// reports why it cannot read them.
//
// File names with a newline are skipped; drover does not create any. Names are printed unquoted (stat's %n, not
// %N), because implementations of these tools quote differently.
func (s Scope) files() string {
	const stat = `stat -c '=%f %U:%G %s %s.%Y.%Z.%i %n'`
	var names []string
	for _, n := range textNames() {
		names = append(names, "-name '"+n+"'")
	}
	var b strings.Builder
	b.WriteString("set --\n")
	gather(&b, s.Paths, `[ -d "$p" ] && [ ! -L "$p" ]`)
	fmt.Fprintf(&b, "[ $# -eq 0 ] || %s -- \"$@\"\nset --\n", stat)
	gather(&b, s.Trees, ":")
	gather(&b, s.Paths, `{ [ -L "$p" ] || [ ! -d "$p" ]; }`)
	fmt.Fprintf(&b, `said=
[ $# -eq 0 ] || { said=$(find "$@" ! -path '*
*' -exec %s {} + \( -type l -printf '>%%p\0%%l\n' -o -type f -size -%dk -exec sha256sum {} + -size -64k \( %s \) -exec grep -aHZ '' {} + \) 2>&1 >&3 3>&-); } 3>&1
[ $? -le 1 ] || said="$said
find did not come to its end"
%s`, stat, DigestLimit/1024, strings.Join(names, " -o "), troubles)
	return b.String()
}

// troubles is the script fragment that reports the errors of find, except those for missing files. Read errors
// of grep and sha256sum are reported only for drover's state files (*.drover). Any other unreadable file is
// treated as differing from its wanted content.
const troubles = `set -f; IFS='
'
for l in $said; do
case $l in
*'No such file or directory'* | *'Not a directory'*) continue ;;
grep:*.drover:*) ;;
grep:* | sha256sum:*) continue ;;
esac
echo "` + marker + `trouble $l"
done
set +f; unset IFS`

// digests returns the script that digests all files below Digested.
func (s Scope) digests() string {
	var b strings.Builder
	b.WriteString("set --\n")
	gather(&b, s.Digested, isThere)
	b.WriteString(`[ $# -eq 0 ] || find "$@" ! -path '*
*' -type f -exec sha256sum {} +
[ $? -le 1 ] || echo "` + marker + `trouble find did not come to its end"`)
	return b.String()
}

// proxies is the script fragment that lists the units whose main process has an HTTP proxy in its environment, but
// would get none after a restart, neither from the unit nor from systemd. Units with a drop-in that may set the
// environment in other ways are skipped. Only unit names are printed, because the address of a proxy may contain a
// password. If no unit has a proxy, the fragment costs a single grep.
const proxies = `id= pid= of= all= any='(https?|all)_proxy=[^ ]'
set --
for w in $units; do
case $w in Id=*.scope) ;; Id=*) id=${w#Id=} ;; MainPID=*) pid=${w#MainPID=} ;; esac
[ "$id" ] && [ "$pid" ] || continue
[ "$pid" = 0 ] || { set -- "$@" "/proc/$pid/environ"; of="$of /proc/$pid/environ=$id "; }
id= pid=
done
[ $# -eq 0 ] || for f in $(grep -lzsEi "^$any" "$@"); do
u=${of#* "$f="}; u=${u%% *}
given=$(systemctl show --property=Environment --value "$u") || continue
case $given in
*'HTTP_PROXY= HTTPS_PROXY= ALL_PROXY= '*'http_proxy= https_proxy= all_proxy= '*) ;;
*) [ "$all" ] || all=$(systemctl show-environment) || continue; given="$given $all" ;;
esac
printf '%s\n' "$given" | grep -qEi "$any" && continue
more=$(systemctl show --property=DropInPaths --value "$u") || continue
grep -qsE '^[[:space:]]*(EnvironmentFile|PassEnvironment|ExecStart)[[:space:]]*=' /dev/null $more || echo "$u"
done`

// isThere is a test that a path exists, including broken links.
const isThere = `{ [ -e "$p" ] || [ -L "$p" ]; }`

// gather adds the paths that pass a test to the arguments of the shell.
func gather(b *strings.Builder, paths []string, test string) {
	if len(paths) > 0 {
		fmt.Fprintf(b, "for p in %s; do %s && set -- \"$@\" \"$p\"; done\n", strings.Join(quoted(paths), " "), test)
	}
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

// textNames returns the name patterns of files whose content is read.
func textNames() []string { return []string{"*.crt", "*.drover", "haproxy.cfg", "drover.json"} }

func quoted(words []string) []string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = host.Quote(w)
	}
	return out
}

// Printed splits the output of a command with an appended probe into the command's part (printed) and the
// probe's part (answer).
func Printed(out []byte) (printed, answer []byte) {
	before, rest, found := bytes.Cut(out, []byte("\n"+marker))
	if !found {
		return out, nil
	}
	return before, append([]byte("\n"+marker), rest...)
}

// Read parses the output of a probe of a host.
func Read(name string, answer []byte) (Snapshot, error) {
	out, err := host.ParseOutput(marker, string(answer))
	if err != nil {
		return Snapshot{}, err
	}
	snap, err := parse(out, &interner{}, time.Time{})
	snap.Host = name
	return snap, err
}

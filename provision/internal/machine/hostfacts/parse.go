package hostfacts

import (
	"cmp"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
)

// This file parses the output of survey.sh, the read-only script that gathers facts on a host. The output consists
// of named sections.

// sections returns the names of the output sections that the survey script, survey.sh, always prints.
func sections() []string {
	return []string{
		"begin", "os", "machine", "sudo", "resolv", "resolves", "listeners", "disks", "readonly", "commands", "lacks", "features", "cgroup",
		"ours", "units", "left", "drove", "authorities", "finish",
	}
}

// parser builds Facts from the script's output.
type parser struct {
	Facts
	begin, finish time.Time       // the host's clock at the start and the end of the script
	ours          map[string]bool // the systemd units that drover installed or started
}

// parse converts the script's output to Facts. sent and received are the local times before and after the script
// ran; they are used to estimate the host's clock offset.
func parse(res host.Result, sent, received time.Time) (Facts, error) {
	out, err := res.Output(marker, sections()...)
	if err != nil {
		return Facts{}, err
	}
	p := parser{ours: map[string]bool{}, Facts: Facts{
		Interfaces: []Interface{}, Routes: []Route{}, Listeners: []Listener{}, Nameservers: []string{},
		Disks:    []Disk{},
		Units:    []Unit{},
		Commands: map[string]bool{}, Features: map[string]Answer{},
	}}
	for _, s := range out.Sections {
		if err := p.section(s.Name, s.Body); err != nil {
			return p.Facts, fmt.Errorf("section %s: %w", s.Name, err)
		}
	}
	p.Clock = clock(sent, p.begin, p.finish, received)
	return p.Facts, nil
}

func (p *parser) section(name, body string) (err error) {
	switch name {
	case "begin":
		p.begin, err = parseUnixTime(body)
	case "finish":
		p.finish, err = parseUnixTime(body)
	case "nested": // the output of another script, which ProbeWith reads
	case "os":
		kv := host.Pairs(body)
		value := func(key string) string { return strings.Trim(kv[key], `"'`) } // os-release may quote it
		p.OS = OS{ID: value("ID"), Version: value("VERSION_ID"), Name: value("PRETTY_NAME")}
	case "machine":
		return p.machine(host.Pairs(body))
	case "sudo": // follows the section "machine", which sets p.Sudo
		if !p.Sudo {
			return nil
		}
		logs, err := sudoLogs(body)
		if err != nil {
			p.SudoError = err.Error()
		}
		p.SudoLogs = logs
	case "links":
		return host.EachLine(body, p.link)
	case "addresses":
		return host.EachLine(body, p.address)
	case "routes":
		p.Routes, err = ParseRoutes(body)
	case "networkend": // printed only if the interfaces and routes could be listed
		p.NetworkSeen = true
	case "resolv":
		p.resolv(body)
	case "resolves":
		for name, found := range host.Pairs(body) {
			if p.Resolves == nil {
				p.Resolves = map[string]bool{}
			}
			p.Resolves[name] = found == "yes"
		}
	case "listeners":
		p.Listeners, err = ParseListeners(body)
	case "disks":
		return host.EachLine(body, p.disk)
	case "readonly":
		p.ReadOnly = strings.Fields(body)
	case "commands":
		for _, c := range strings.Fields(body) {
			p.Commands[c] = true
		}
	case "lacks":
		p.MissingFiles = strings.Fields(body)
	case "features":
		for k, v := range host.Pairs(body) {
			if module, blocked := strings.CutPrefix(k, "blocked:"); !blocked {
				p.Features[k] = Answer(v)
			} else if p.Blocked == nil {
				p.Blocked = map[string]string{module: v}
			} else {
				p.Blocked[module] = v
			}
		}
	case "needs":
		for line := range strings.Lines(body) {
			p.need(line)
		}
	case "firewall":
		for line := range strings.Lines(body) {
			p.Firewall.add(line)
		}
	case "cgroup":
		p.Cgroup, _ = strconv.Atoi(strings.TrimSpace(body)) // 0 (unknown) if no cgroup file system is mounted
	case "ours":
		for _, u := range strings.Fields(body) {
			p.ours[u] = true
		}
	case "units":
		p.units(body)
	case "foreign":
		for line := range strings.Lines(body) {
			p.Foreign.Add(line)
		}
	case "flushes":
		p.FlushedBy = strings.TrimSpace(body)
	case "left": // leftovers of any Kubernetes installation
		return host.EachLine(body, p.left)
	case "drove": // traces of earlier drover runs
		for _, word := range strings.Fields(body) {
			p.Drover.Member = p.Drover.Member || word == "member"
			p.Drover.Etcd = p.Drover.Etcd || word == "etcd"
			if name, ok := strings.CutPrefix(word, "cluster="); ok {
				p.Drover.Cluster = name
			}
			p.Drover.Began = true
		}
	case "authorities":
		p.authorities([]byte(body))
	default:
		return errors.New("no such section")
	}
	return err
}

// parseUnixTime parses a Unix time with fractional seconds.
func parseUnixTime(body string) (time.Time, error) {
	seconds, fraction, _ := strings.Cut(strings.TrimSpace(body), ".")
	s, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return time.Time{}, err
	}
	ns, err := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
	return time.Unix(s, ns), err
}

func (p *parser) machine(kv map[string]string) (err error) {
	p.Kernel, p.Arch, p.Hostname = kv["kernel"], kv["arch"], kv["hostname"]
	p.MachineID, p.ProductUUID, p.BootID = kv["machine-id"], kv["product-uuid"], kv["boot-id"]
	p.Puppet, p.SELinux = kv["puppet"], kv["selinux"] == "1"
	p.Login, p.Sudo = kv["login"], kv["sudo"] == "yes"
	if p.CPUs, err = strconv.Atoi(kv["cpus"]); err != nil {
		return fmt.Errorf("cpus: %w", err)
	}
	if text := kv["conntrack-max"]; text != "" {
		if p.Conntrack, err = strconv.ParseInt(text, 10, 64); err != nil {
			return fmt.Errorf("conntrack-max: %w", err)
		}
	}
	for name, to := range map[string]*int64{"memory-kib": &p.Memory, "swap-kib": &p.Swap} {
		kib, err := strconv.ParseInt(kv[name], 10, 64)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		*to = kib << 10
	}
	return nil
}

// need reads a line of needs.sh.
func (p *parser) need(line string) {
	switch kind, value, _ := strings.Cut(strings.TrimSpace(line), " "); kind {
	case "glibc":
		p.Glibc = value
	case "fips":
		p.FIPS = true
	case "no-localhost":
		p.NoLocalhost = true
	case "missing":
		p.MissingBase = append(p.MissingBase, value)
	case "noexec":
		p.NoExec = append(p.NoExec, value)
	case "strict":
		p.StrictLinks = append(p.StrictLinks, value)
	default:
		p.Services.Add(line)
	}
}

// resolv reads the resolv.conf that pods get.
func (p *parser) resolv(body string) {
	for line := range strings.Lines(body) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "nameserver" {
			p.Nameservers = append(p.Nameservers, words[1])
		}
	}
}

// disk parses a path followed by a line of df output.
func (p *parser) disk(line string) error {
	words := strings.Fields(line)
	if len(words) < 8 {
		return fmt.Errorf("line %q", line)
	}
	d := Disk{Path: words[0], Source: words[1], Type: words[2], Mount: strings.Join(words[7:], " ")}
	for i, to := range []*int64{&d.Size, &d.Free, &d.Inodes, &d.InodesFree} {
		n, err := strconv.ParseInt(words[3+i], 10, 64)
		if err != nil && words[3+i] != "-" { // a file system without such a limit
			return fmt.Errorf("line %q: %w", line, err)
		}
		*to = n
	}
	d.Size, d.Free = d.Size<<10, d.Free<<10
	p.Disks = append(p.Disks, d)
	return nil
}

// units parses the output of `systemctl show`, one block per unit. If systemctl fails, survey.sh prints the error
// under the key Silent.
func (p *parser) units(body string) {
	for _, block := range strings.Split(body, "\n\n") {
		kv := host.Pairs(block)
		p.SystemdError = cmp.Or(p.SystemdError, kv["Silent"])
		if kv["Id"] == "" || kv["LoadState"] == "not-found" {
			continue
		}
		p.Units = append(p.Units, Unit{
			Name: kv["Id"], Active: kv["ActiveState"], Enabled: kv["UnitFileState"], Fragment: kv["FragmentPath"], Ours: p.ours[kv["Id"]],
		})
	}
}

// authorities parses CA certificates. It skips invalid ones, which `drover apply` replaces.
func (p *parser) authorities(text []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if d, err := pki.Describe(pem.EncodeToMemory(block)); err == nil {
			p.Authorities = append(p.Authorities, d)
		}
	}
}

// left parses one leftover of a Kubernetes installation: its kind, followed by a file name except for etcd.
func (p *parser) left(line string) error {
	kind, name, _ := strings.Cut(line, " ")
	switch kind {
	case "kubernetes":
		p.Leftovers.Kubernetes = append(p.Leftovers.Kubernetes, name)
	case "cni":
		p.Leftovers.CNI = append(p.Leftovers.CNI, name)
	case "etcd":
		p.Leftovers.EtcdData = true
	default:
		return fmt.Errorf("line %q", line)
	}
	return nil
}

// ParseListeners parses the output of ListenersScript: the sockets from /proc/net/tcp and their processes.
func ParseListeners(body string) ([]Listener, error) {
	holders := map[string]Listener{} // socket inode → first process that has it open
	type socket struct {
		inode string
		at    netip.AddrPort
	}
	var sockets []socket
	err := host.EachLine(body, func(line string) error {
		line, programs, _ := strings.Cut(line, "\t")
		words := strings.Fields(line)
		switch {
		case len(words) == 3 && words[0] == "socket":
			at, err := socketAddress(words[2])
			sockets = append(sockets, socket{words[1], at})
			return err
		case len(words) == 5 && words[0] == "holder":
			if _, known := holders[words[1]]; known {
				return nil
			}
			pid, err := strconv.Atoi(words[2])
			l := Listener{PID: pid, Unit: unitOf(words[3]), Pod: words[4] == "yes"}
			l.Exe, l.Program, _ = strings.Cut(programs, "\t")
			l.Exe = strings.TrimSuffix(l.Exe, " (deleted)")
			holders[words[1]] = l
			return err
		}
		return fmt.Errorf("line %q", line)
	})
	all := []Listener{}
	for _, s := range sockets {
		l := holders[s.inode]
		l.Address = s.at
		all = append(all, l)
	}
	return all, err
}

// unitOf returns the innermost service or scope in a cgroup path.
func unitOf(group string) string {
	unit := ""
	for name := range strings.SplitSeq(group, "/") {
		if strings.HasSuffix(name, ".service") || strings.HasSuffix(name, ".scope") {
			unit = name
		}
	}
	return unit
}

// socketAddress parses an address of /proc/net/tcp, such as 0B005A0A:192B. Its 32-bit words are in host byte order, which is
// little-endian on all supported hosts.
func socketAddress(s string) (netip.AddrPort, error) {
	host, port, _ := strings.Cut(s, ":")
	b, err := hex.DecodeString(host)
	n, err2 := strconv.ParseUint(port, 16, 16)
	if err = errors.Join(err, err2); err != nil || len(b) != 4 && len(b) != 16 {
		return netip.AddrPort{}, fmt.Errorf("address %q: %w", s, err)
	}
	for w := 0; w < len(b); w += 4 {
		b[w], b[w+1], b[w+2], b[w+3] = b[w+3], b[w+2], b[w+1], b[w]
	}
	a, _ := netip.AddrFromSlice(b)
	return netip.AddrPortFrom(a, uint16(n)), nil
}

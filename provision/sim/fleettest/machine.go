package fleettest

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// Host is one simulated host.
type Host struct {
	Name, Address string
	Master        bool
	Machine       *hosttest.Host   // its files, units and command handlers
	Server        *hosttest.Server // its SSH server

	Trouble
	// LocalServices is the number of Services whose own addresses it announces to the BIG-IPs.
	LocalServices atomic.Int32
	// NoMirror means that it reaches no mirror and no registry when it tries them.
	NoMirror atomic.Bool
	// Firewall is what others have done to its rules.
	Firewall Firewall

	generation int    // number of earlier machines with this name
	former     string // the UID of the previous machine's Node

	fleet      *Fleet
	etcdRuns   atomic.Bool  // its etcd is up
	joined     atomic.Bool  // its kubelet runs and has its certificate
	serves     atomic.Bool  // its API server runs
	gone       atomic.Bool  // Fleet.Replace has destroyed it
	listens    atomic.Bool  // the preflight listener is running
	dead       atomic.Bool  // it had joined, and has lost its power or its kubelet
	wiped      atomic.Bool  // it had joined and was reset; its Node still exists
	notReady   atomic.Bool  // its kubelet reports NotReady
	heartbeats atomic.Int64 // counts kubelet starts; used as the heartbeat time
	apiStarts  atomic.Int64 // counts starts of its API server
	etcdStarts atomic.Int64 // counts starts of its etcd
	runsDNS    atomic.Bool  // a CoreDNS pod runs there, which is not so by default: see PlaceDNS
	late       atomic.Int32 // number of queries that still find no routes to other nodes' pods
	far        atomic.Bool  // it reaches the other hosts through a gateway

	copies // the release files that it serves to other hosts
	puppetAgent
	probe answer // the cached output of the last probe script
}

// The hardware of every simulated machine.
const (
	cores     = 4
	memoryKiB = 8_000_000
)

// newHost creates an empty host behind an SSH server, with a handler for each script and command that drover sends.
// A script is recognized by its first line ("# drover probe") or by its name ("drover-join").
func newHost(f *Fleet, name, address string, master bool) *Host {
	h := &Host{Name: name, Address: address, Master: master, fleet: f}
	m := hosttest.New(f.tb, name)
	h.Machine, h.puppetAgent = m, puppetAgent{host: h}
	m.HandleScript("# drover probe", h.probed)
	m.HandleScript("# drover survey", h.surveyed)
	m.HandleScript("# drover measure", h.measured)
	m.HandleScript("# drover bundle", bundle)
	m.HandleScript("# drover trust", bundle)
	m.HandleScript("# drover puppet look", h.puppetProbe)
	m.HandleScript("# drover puppet hold", h.puppetDisable)
	m.Handle("drover-puppet-release", puppetEnable)
	m.Handle("drover-fact-changing", factChanging)
	m.HandleScript("# drover bird", h.bird)
	m.HandleScript("# drover containerd", askContainerd)
	// An empty journal and no listening ports.
	m.HandleScript("# drover evidence", func(s *hosttest.State, _ hosttest.Call) host.Result {
		journal := ""
		for _, u := range s.Units {
			if u.FailStart != "" {
				journal += fmt.Sprintf("{\"MESSAGE\":%q}\n", u.FailStart)
			}
		}
		return host.Result{Stdout: []byte("@@drover-evidence@@ journal\n" + journal + "@@drover-evidence@@ listeners\n@@drover-evidence@@ end\n")}
	})
	m.HandleScript("# drover listen", func(*hosttest.State, hosttest.Call) host.Result {
		h.listens.Store(true)
		return host.Result{}
	})
	m.HandleScript("# drover unlisten", func(*hosttest.State, hosttest.Call) host.Result {
		h.listens.Store(false)
		return host.Result{Stdout: []byte("active\n")}
	})
	m.HandleScript("# drover fan-out end", h.copies.end)
	bare := m.State() // the state to which a reset returns the host
	m.HandleScript("# drover reset look", func(s *hosttest.State, _ hosttest.Call) host.Result { return traces(s, bare) })
	m.HandleScript("# drover reset", func(s *hosttest.State, _ hosttest.Call) host.Result { return h.wipe(s, bare) })
	// After a reset, this script removes the files of the cluster-wide lock and the run history.
	m.Handle("drover-forget", func(s *hosttest.State, _ hosttest.Call) host.Result {
		maps.DeleteFunc(s.Files, func(name string, _ hosttest.File) bool { return hosttest.OfLock(name) })
		if len(s.Below(membership)) == 1 { // the directory itself
			delete(s.Files, membership)
		}
		return host.Result{}
	})
	m.HandleScript("# drover artifact", h.install)
	m.HandleScript("# drover switch", switchRelease)
	m.HandleScript("# drover switch back", h.switchBack)
	m.HandleScript("# drover start", h.startUnit)
	m.HandleScript("# drover reload", func(s *hosttest.State, c hosttest.Call) host.Result {
		if err := s.Put(c.Header().Vars["record"], c.Header().Vars["settings"]+"\n", 0o644, "root:root"); err != nil {
			return host.Result{Exit: 1, Stderr: []byte(err.Error())}
		}
		return host.Result{}
	})
	m.HandleScript("# drover legacy rules", func(*hosttest.State, hosttest.Call) host.Result {
		h.Firewall.Legacy.Store(false)
		return host.Result{}
	})
	m.HandleScript("# drover felix", func(*hosttest.State, hosttest.Call) host.Result {
		h.Firewall.NoCalicoRules.Store(false)
		return host.Result{}
	})
	// sh gets an empty script if the connection is lost before the script arrives.
	m.HandleScript("", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{} })
	m.Handle("systemctl", h.systemctl)
	m.Handle("journalctl", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{} })
	m.Handle("install", install)
	m.Handle("ip", h.routes)
	m.Handle("drover-address", h.showAddress)
	m.Handle(manifests.ControllerProgram, h.askThrough)
	m.Handle("drover-pull", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{} })
	m.HandleScript("# drover ask", h.ask)
	m.HandleScript("# drover images", pinImage)
	m.Handle("drover-join", h.join)
	m.Handle("drover-relink", relink)
	m.Handle("drover-certificate", firstCertificate)
	m.Handle("drover-etcd-snapshot", h.snapshot)
	m.Handle("drover-etcd-snapshot-keep", keepSnapshot)
	m.HandleScript("# drover trial", trial)
	m.Handle("drover-retire", h.retire)
	m.Handle("drover-life", life)
	m.Handle("drover-policy", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{} })
	// This script asks how long a unit has been running. The answer is a day, without restarts.
	m.Handle("drover-lasts", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Stdout: []byte("NRestarts=0\nExecMainStartTimestampMonotonic=1000000\nuptime=86400.00\n")}
	})
	m.Handle("drover-etcd-snapshot-read", readSnapshot)
	conf := hosttest.Config{Keys: []ssh.PublicKey{f.key}, Latency: f.conf.Latency, Bandwidth: f.conf.Bandwidth, Tunnel: h.tunnelFrom()}
	if f.conf.Host != nil {
		f.conf.Host(name, &conf)
	}
	h.Server = hosttest.Serve(f.tb, m, conf)
	return h
}

// Dump returns the host's complete state as text.
func (h *Host) Dump() string { return h.Machine.State().Dump() }

// tunnel handles SSH port forwarding. It connects to a master's API server or etcd; other addresses
// accept the connection and close it.
func (f *Fleet) tunnel(ctx context.Context, addr string) (net.Conn, error) {
	to, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if to == "127.0.0.1" && f.api.services.Load() { // the management API of a BIG-IP
		return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	}
	f.mu.Lock()
	masters := slices.Concat(f.Hosts[:f.conf.Masters], f.supplanted)
	f.mu.Unlock()
	for _, h := range masters {
		if h.Address != to || port != apiPort && port != etcdPort {
			continue
		}
		conn, err := f.api.dial(ctx, h, port)
		if err == nil || !h.listens.Load() { // otherwise the preflight listener accepts the connection
			return conn, err
		}
	}
	if f.podUnreachable(to) || f.isVacated(to) {
		return nil, errNoAnswer
	}
	near, far := net.Pipe()
	far.Close()
	return near, nil
}

// bundle simulates the scripts that read the cluster's certificates and keys (the trust bundle) or sign with them.
func bundle(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	var out strings.Builder
	for _, name := range strings.Fields(v["files"]) {
		fmt.Fprintf(&out, "%s%s\n%s\n", v["marker"], name, s.Files[name].Content)
	}
	for words := range slices.Chunk(strings.Fields(v["signatures"]), 3) { // section, key, text
		fmt.Fprintf(&out, "%s%s\n%s\n", v["marker"], words[0], signed(words[2], s.Files[words[1]].Content))
	}
	return host.Result{Stdout: []byte(out.String() + v["marker"] + "end\n")}
}

// signed simulates openssl: it signs base64 text with a PEM key and returns the signature in
// base64, or "" on any error.
func signed(text, key string) string {
	content, err := base64.StdEncoding.DecodeString(text)
	block, _ := pem.Decode([]byte(key))
	if err != nil || block == nil {
		return ""
	}
	private, err := x509.ParseECPrivateKey(block.Bytes)
	if err != nil {
		return ""
	}
	digest := sha256.Sum256(content)
	signature, err := ecdsa.SignASN1(rand.Reader, private, digest[:])
	if err != nil {
		return ""
	}
	return base64.StdEncoding.EncodeToString(signature)
}

// notSimulated is the result of a call that a handler does not understand.
func notSimulated(c hosttest.Call) host.Result {
	return host.Result{Exit: 64, Stderr: fmt.Appendf(nil, "fleettest: %q is not simulated; add it\n%s", c.Argv, c.Stdin)}
}

// artifact simulates installing a release, which consists of one placeholder file.
func artifact(s *hosttest.State, v map[string]string) host.Result {
	dir, sum, version := v["dir"], v["wanted"], v["version"]
	if dir == "" || len(sum) != 64 || version == "" {
		return host.Result{Exit: 64, Stderr: fmt.Appendf(nil, "fleettest: not the variables of an artifact: %q", v)}
	}
	at, name := path.Join(dir, version), path.Base(dir)
	outdated, content := s.Below(at), "#!"+name+" "+version
	if v["purpose"] == "drover" { // its other versions go too, and the record of its unit's start
		outdated = append(s.Below(dir), v["started"])
		content = "#!" + name // without its version, which each commit changes
	}
	for _, old := range outdated {
		delete(s.Files, old)
	}
	file := path.Join(at, name)
	if err := s.Put(file, content, 0o755, "root:root"); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	record := fmt.Sprintf("sha256:%s\n%s %s  ./%s\n", sum, stamp(s.Files[file]), digest(s.Files[file].Content), name)
	if err := s.Put(path.Join(at, "record.drover"), record, 0o644, "root:root"); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	if v["purpose"] != "stage" {
		s.Files[path.Join(dir, "current")] = link(s, version)
	}
	return host.Result{}
}

// stamp returns the size and modification time of a file, by which drover detects changes.
func stamp(f hosttest.File) string { return fmt.Sprintf("%d.%d", len(f.Content), f.Mtime.Unix()) }

// start simulates enabling and starting a unit, and the effects of its program.
func (h *Host) start(s *hosttest.State, unit string, enable bool) host.Result {
	if _, there := s.Files[manifests.UnitDir+"/"+unit]; !there {
		return host.Result{Exit: 1, Stderr: []byte("Failed to enable unit: Unit file " + unit + " does not exist.\n")}
	}
	u := s.Units[unit]
	if h.broken(s, unit) || u.FailStart != "" {
		u.Active = false
		s.Units[unit] = u
		return host.Result{Exit: 1, Stderr: []byte("Job for " + unit + " failed because the control process exited with error code.\n")}
	}
	u.Active, u.Enabled, u.Started, u.Starts = true, u.Enabled || enable, s.Now, u.Starts+1
	s.Units[unit] = u
	switch unit {
	case manifests.EtcdUnit:
		h.etcdStarts.Add(1)
		if err := h.fleet.etcds.begin(h, s); err != nil {
			u.Active = false
			s.Units[unit] = u
			return host.Result{Exit: 1, Stderr: []byte("etcd on " + h.Name + ": " + err.Error() + "\n")}
		}
	case manifests.APIServerUnit:
		h.apiStarts.Add(1)
		h.serves.Store(true)
	case manifests.KubeletUnit:
		h.heartbeats.Add(1)
		if _, has := s.Files[manifests.KubeletPKIDir+"/kubelet-client-current.pem"]; has {
			h.joined.Store(true)
			h.wiped.Store(false)
		}
	}
	return host.Result{}
}

// systemctl simulates direct calls of systemctl, outside of scripts.
func (h *Host) systemctl(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 3 {
		return notSimulated(c)
	}
	unit := s.Units[c.Argv[2]]
	switch c.Argv[1] {
	case "is-active":
		if unit.Active {
			return host.Result{Stdout: []byte("active\n")}
		}
		return host.Result{Stdout: []byte("inactive\n"), Exit: 3}
	case "try-restart":
		if _, there := s.Files[manifests.UnitDir+"/"+c.Argv[2]]; !there {
			return host.Result{Exit: 5, Stderr: []byte("Failed to try-restart " + c.Argv[2] + ": Unit " + c.Argv[2] + " not found.\n")}
		}
		if !unit.Active {
			return host.Result{}
		}
		return h.start(s, c.Argv[2], false)
	}
	return notSimulated(c)
}

// install simulates install -d -m MODE DIR.
func install(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 5 || c.Argv[1] != "-d" || c.Argv[2] != "-m" {
		return notSimulated(c)
	}
	mode, err := strconv.ParseUint(c.Argv[3], 8, 32)
	if err != nil {
		return notSimulated(c)
	}
	if err := s.MakeDirs(c.Argv[4]); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	d := s.Files[c.Argv[4]]
	d.Mode = fileMode(mode)
	s.Files[c.Argv[4]] = d
	return host.Result{}
}

// join simulates the last step of a kubelet's join: it links the credentials into place and
// restarts the kubelet.
func (h *Host) join(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 7 {
		return notSimulated(c)
	}
	for i, name := range c.Argv[5:] {
		s.Files[name] = hosttest.File{Kind: hosttest.Symlink, Target: c.Argv[3+i], Mode: 0o777, Owner: "root:root", Mtime: s.Now}
	}
	delete(s.Files, c.Argv[2])
	return h.systemctl(s, hosttest.Call{Argv: []string{"systemctl", "try-restart", c.Argv[1]}})
}

func digest(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

package fleettest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/provision/internal/kubernetes/calico/calicotest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// Config describes a fleet.
type Config struct {
	Masters, Nodes int
	Latency        time.Duration // of a round trip
	Bandwidth      int64         // of each host, in bytes a second; 0 is no limit
	// Host adjusts the SSH server of each host. It may be nil.
	Host func(name string, c *hosttest.Config)
}

// Fleet is a set of simulated hosts, with an inventory for the real drover binary.
type Fleet struct {
	Dir  string // contains the inventory
	Home string // $HOME of the drover process
	// Hosts are in the inventory's order, masters first.
	Hosts   []*Host
	BigIPs  []*BigIP
	KeyFile string // the SSH key for root
	// Settings is extra HCL for the inventory, and Artifacts is extra HCL for the inventory's artifacts block. The
	// next call of Add writes them to the file.
	Settings, Artifacts string
	// BrokenRelease names a program and version, such as "kubelet 1.37.3", whose unit fails to start.
	BrokenRelease string

	tb     testing.TB
	conf   Config
	key    ssh.PublicKey // the public half of KeyFile
	known  []byte        // the content of known_hosts
	mirror string        // URL of the fake mirror for releases and images
	// dropped are hosts that the inventory does not name any more.
	dropped   []string
	sshConfig []string // ssh_config entries for machines that are not in the inventory

	api   *api
	etcds *etcds
	muted atomic.Pointer[func()] // set by Mute while pods are unreachable

	mu         sync.Mutex
	byName     map[string]*Host
	supplanted []*Host // still running after another machine took their name
}

// New creates a fleet of empty hosts, and runs `artifacts lock` with the given drover binary.
func New(tb testing.TB, binary string, conf Config) *Fleet {
	tb.Helper()
	f := &Fleet{Dir: tb.TempDir(), Home: tb.TempDir(), tb: tb, conf: conf, byName: map[string]*Host{}}
	f.api, f.etcds = newAPI(f), &etcds{fleet: f}
	if err := f.makeKey(); err != nil {
		tb.Fatal(err)
	}
	if err := os.WriteFile(f.Controller(), []byte("#!drover\n"), 0o600); err != nil {
		tb.Fatal(err)
	}
	manifest := calicotest.Manifest(tb)
	var images sync.Map // image manifests, by digest
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/calico.yaml") {
			_, _ = w.Write(manifest)
			return
		}
		if digest := path.Base(r.URL.Path); strings.HasPrefix(digest, "sha256:") {
			manifest, _ := images.Load(digest)
			fmt.Fprint(w, manifest)
			return
		}
		sum := sha256.Sum256([]byte(r.URL.Path))
		images.Store("sha256:"+hex.EncodeToString(sum[:]), r.URL.Path)
		fmt.Fprint(w, r.URL.Path) // gives each release and image its own digest
	}))
	tb.Cleanup(mirror.Close)
	f.mirror = mirror.URL
	for n := range conf.Masters {
		f.add(fmt.Sprintf("kube-master-%d", n+1), fmt.Sprintf("10.64.0.%d", n+1), true)
	}
	f.Add(conf.Nodes)
	if out, err := f.Command(binary, "artifacts", "lock").CombinedOutput(); err != nil {
		tb.Fatalf("locking artifacts: %v\n%s", err, out)
	}
	return f
}

// Add adds empty nodes to the inventory.
func (f *Fleet) Add(nodes int) {
	f.tb.Helper()
	for range nodes {
		n := len(f.Hosts) - f.conf.Masters
		f.add(fmt.Sprintf("kube-node-%d", n+1), fmt.Sprintf("10.64.%d.%d", 1+n/250, 1+n%250), false)
	}
	f.save()
}

// AddMasters adds empty masters to the inventory.
func (f *Fleet) AddMasters(masters int) {
	f.tb.Helper()
	for range masters {
		n := f.conf.Masters
		f.add(fmt.Sprintf("kube-master-%d", n+1), fmt.Sprintf("10.64.0.%d", n+1), true)
		f.mu.Lock()
		last := f.Hosts[len(f.Hosts)-1]
		f.Hosts = slices.Insert(f.Hosts[:len(f.Hosts)-1], n, last)
		f.conf.Masters++
		f.mu.Unlock()
	}
	f.save()
}

// Replace destroys a machine and creates an empty one with the same name and address.
func (f *Fleet) Replace(name string) {
	f.tb.Helper()
	old := f.Host(name)
	f.api.forget(old.Address)
	old.gone.Store(true)
	old.Server.CutAll()
	if !old.Master { // its heartbeats stop
		old.dead.Store(old.joined.Swap(false))
	}
	f.replaceHost(old, old.Address)
}

// Supplant gives a host's name to an empty machine at another address. It returns the old machine,
// which keeps running and stays reachable through ssh_config.
func (f *Fleet) Supplant(name, address string) *Host {
	f.tb.Helper()
	old := f.Host(name)
	f.mu.Lock()
	f.supplanted = append(f.supplanted, old)
	f.mu.Unlock()
	f.addSSHConfig(old)
	f.replaceHost(old, address)
	return old
}

// addSSHConfig makes a machine reachable by its address.
func (f *Fleet) addSSHConfig(h *Host) {
	f.sshConfig = append(f.sshConfig, fmt.Sprintf("Host %s\n  Port %d\n", h.Address, h.Server.Port))
}

// PowerOffFormer powers off a machine that Supplant returned. Its Node's Ready condition becomes
// Unknown.
func (f *Fleet) PowerOffFormer(old *Host) {
	old.joined.Store(false)
	old.Server.Vanish(true)
	old.stopControlPlane()
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	if o := f.api.objects[nodes]["/"+old.Name]; o != nil {
		silent := maps.Clone(o)
		status, _ := o["status"].(object)
		silent["status"] = maps.Clone(status)
		silent["status"].(object)["conditions"] = []any{object{"type": "Ready", "status": "Unknown"}}
		f.api.objects[nodes]["/"+old.Name] = silent
	}
}

// replaceHost puts an empty machine at address in the place of old, under the same name.
func (f *Fleet) replaceHost(old *Host, address string) {
	name := old.Name
	f.api.freezeStatus(name)
	f.mu.Lock()
	i := slices.Index(f.Hosts, old)
	f.mu.Unlock()
	f.add(name, address, old.Master)
	h := f.Host(name)
	h.generation, h.former = old.generation+1, f.UID("Node", name)
	f.mu.Lock()
	f.Hosts[i] = h
	f.Hosts = f.Hosts[:len(f.Hosts)-1]
	f.mu.Unlock()
	f.save()
}

// Host returns the host with this name, or nil.
func (f *Fleet) Host(name string) *Host {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.byName[name]
}

// Command returns a drover command that uses the fleet's inventory and home directory.
func (f *Fleet) Command(binary string, args ...string) *exec.Cmd {
	c := exec.Command(binary, args...)
	c.Env = []string{"HOME=" + f.Home, "PATH=" + os.Getenv("PATH"), "DROVER_INVENTORY=" + filepath.Join(f.Dir, "inventory.hcl"), "DROVER_CONTROLLER=" + f.Controller()}
	c.Env = append(c.Env, "DROVER_TODAY=2026-01-01") // before any notice of the end of support
	return c
}

// Controller returns the path of a small file that masters get in the place of drover's binary, if
// DROVER_CONTROLLER names it. The real one would make each simulated cluster slow.
func (f *Fleet) Controller() string { return filepath.Join(f.Home, "controller") }

// Forget clears the recorded operations of all hosts.
func (f *Fleet) Forget() {
	for _, h := range f.Hosts {
		h.Machine.Forget()
	}
}

// RoundTrips returns the number of network round trips so far, by host.
func (f *Fleet) RoundTrips() []int64 {
	return each(f, func(h *Host) int64 { return h.Server.RoundTrips() })
}

// Connections returns the number of SSH connections so far, by host.
func (f *Fleet) Connections() []int {
	return each(f, func(h *Host) int { return h.Server.Connections() })
}

func each[T any](f *Fleet, of func(*Host) T) []T {
	out := make([]T, len(f.Hosts))
	for i, h := range f.Hosts {
		out[i] = of(h)
	}
	return out
}

// Requests returns the number of API requests so far.
func (f *Fleet) Requests() int64 { return f.api.requests.Load() }

func (f *Fleet) add(name, address string, master bool) {
	h := newHost(f, name, address, master)
	f.mu.Lock()
	f.Hosts, f.byName[name] = append(f.Hosts, h), h
	f.mu.Unlock()
	f.know(h.Server)
}

// know adds a server's host keys to known_hosts.
func (f *Fleet) know(s *hosttest.Server) {
	known, err := os.ReadFile(s.KnownHosts)
	if err != nil {
		f.tb.Fatal(err)
	}
	f.known = append(f.known, known...)
}

// save writes the inventory and the hosts' keys.
func (f *Fleet) save() {
	var hcl, masters strings.Builder
	for _, h := range f.Hosts {
		if h.Master && !slices.Contains(f.dropped, h.Name) {
			fmt.Fprintf(&masters, "%q, ", h.Name)
		}
	}
	fmt.Fprintf(&hcl, `cluster "fleet" {
  masters      = [%s]
  pod_cidr     = "10.128.0.0/9"
  service_cidr = "10.101.0.0/16"
}
artifacts {
  mirror = %q
  registry = %q
  registry_http = true
  %s
}
ssh {
  user          = "root"
  become        = "none"
  known_hosts   = "known_hosts"
  identity_file = %q
}
%s`, strings.TrimSuffix(masters.String(), ", "), f.mirror, strings.TrimPrefix(f.mirror, "http://"), f.Artifacts, f.KeyFile, f.Settings)
	if len(f.Hosts) > 100 { // a simulated BGP mesh has no size limit
		hcl.WriteString("capacity {\n  threshold \"mesh-size\" {\n    warn = 9999\n    fail = 9999\n  }\n}\n")
	}
	for _, h := range f.Hosts {
		if slices.Contains(f.dropped, h.Name) {
			continue
		}
		kind := "kube_node"
		if h.Master {
			kind = "kube_master"
		}
		fmt.Fprintf(&hcl, "%s %q {\n  address = %q\n  ssh { port = %d }\n}\n", kind, h.Name, h.Address, h.Server.Port)
	}
	for _, b := range f.BigIPs {
		hcl.WriteString(b.hcl())
	}
	f.write(filepath.Join(f.Dir, "inventory.hcl"), []byte(hcl.String()))
	f.write(filepath.Join(f.Dir, "known_hosts"), f.known)
	// The inventory rejects loopback addresses, so ssh_config redirects all hosts there.
	f.write(filepath.Join(f.Home, ".ssh", "config"), []byte("HostName 127.0.0.1\n"+strings.Join(f.sshConfig, "")))
}

func (f *Fleet) write(name string, content []byte) {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		f.tb.Fatal(err)
	}
	if err := os.WriteFile(name, content, 0o600); err != nil {
		f.tb.Fatal(err)
	}
}

// makeKey generates the SSH key with which drover logs in.
func (f *Fleet) makeKey() error {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	block, err := ssh.MarshalPrivateKey(private, "")
	if err != nil {
		return err
	}
	f.KeyFile = filepath.Join(f.Home, "id_ed25519")
	f.write(f.KeyFile, pem.EncodeToMemory(block))
	f.key, err = ssh.NewPublicKey(public)
	return err
}

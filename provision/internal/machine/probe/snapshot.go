package probe

import (
	"io/fs"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
)

// Snapshot is the state of a host at one moment, as reported by a probe: a read-only script that runs over SSH.
type Snapshot struct {
	Host      string
	Hostname  string
	MachineID string // content of /etc/machine-id
	// Address is the one that its kubelet was installed for. It is invalid without a kubelet.
	Address netip.Addr
	// Scope is what the probe read. It is nil for a BIG-IP, and for output that was parsed by Read.
	Scope *Scope
	// CPUs is the number of processors and Memory is in bytes. They are 0 if unknown.
	CPUs   int
	Memory int64
	// Files are the regular files and links in the probed directories and paths, by path.
	Files map[string]File
	Dirs  map[string]File
	// Texts are the contents of small public files, such as certificates and drover's own records.
	Texts map[string]string
	Units map[string]Unit
	// Sysctls are the values of the probed keys. Keys that the kernel lacks are missing.
	Sysctls map[string]string
	// Commands are the probed commands that exist on the host.
	Commands map[string]bool
	// BIRD is the output of Calico's BIRD about its sessions. It is empty if BIRD is not running.
	BIRD string
	// Running tells of other programs under the units, and of the firewall.
	Running Running
	// Service tells how a BIG-IP's connections to a service address went. It is zero if none were tried.
	Service Connections
}

// Registries returns, sorted, the registries for which containerd has settings that drover has written.
// Of such a file a probe reads only drover's mark, because there may be a login in it.
func (s Snapshot) Registries() (names []string) {
	for file := range s.Texts {
		if name := path.Base(path.Dir(file)); strings.HasSuffix(file, ".toml") && file == manifests.RegistryPath(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// File has the properties of a file.
type File struct {
	Mode   fs.FileMode // permission bits
	Owner  string      // "root:root"
	Size   int64
	Stamp  string // size, times and inode; differs if the content may have changed
	SHA256 string // of regular files up to DigestLimit, and of all files in Scope.Digested
	Link   string // target of a symbolic link
}

// Modified returns when the file or link was last written, in whole seconds by its host's clock, or the zero time if
// that is unknown.
func (f File) Modified() time.Time {
	if parts := strings.Split(f.Stamp, "."); len(parts) == 4 {
		if seconds, err := strconv.ParseInt(parts[1], 10, 64); err == nil {
			return time.Unix(seconds, 0)
		}
	}
	return time.Time{}
}

// DigestLimit is the size in bytes up to which files are digested. It is larger than all of
// drover's configuration files and smaller than its binaries.
const DigestLimit = 1 << 20

// Unit is the state of a systemd unit, as reported by `systemctl show`.
type Unit struct {
	Load     string // "loaded", "not-found", …
	Active   string // "active", "inactive", "failed", "activating", …
	Sub      string // SubState: "running", "dead", "auto-restart", …
	Enabled  string // "enabled", "disabled", "static", "" …
	Reload   bool   // its file has changed since systemd read it
	Fragment string // path of its file
	Proxy    bool   // its process has an HTTP proxy variable that it would not get after a restart
	// Restarted means that systemd has restarted it more than once, since it was last started by a command or the boot.
	Restarted bool
}

// Failing reports whether the unit's program has ended by itself, and systemd keeps starting it.
func (u Unit) Failing() bool {
	return u.Sub == "auto-restart" || u.Sub == "auto-restart-queued" || u.Sub == "start" && u.Restarted
}

package machine

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/image"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// dataDirs are the directories of a machine that are bind-mounted from the host instead of being part of its
// overlayfs root: container images and databases do not work on an overlay.
var dataDirs = [...]string{"/var/lib/containerd", "/var/lib/kubelet", "/var/lib/etcd"}

// ops is the UID of the user "ops" in the machine images.
const ops = 1000

// file is a file that a machine has in addition to, or instead of, those of its image (the shared root file
// system).
type file struct {
	path    string
	mode    fs.FileMode
	owner   int // UID and GID
	content string
	link    bool // content is a symbolic link's target
}

// Prepare creates the disk of a lab machine unless it exists. The disk is a directory with an overlayfs
// upper layer, which initially holds only machine-specific files such as the hostname and SSH keys. It is
// built under a temporary name and renamed, so creation is atomic.
func Prepare(dir state.Dir, lab topology.Lab, m topology.Machine, imageRootfs string) error {
	disk := dir.Machine(m.Name)
	if _, err := os.Stat(disk); err == nil {
		return nil
	}
	if err := prepare(dir, lab, m, imageRootfs); err != nil {
		return fmt.Errorf("%s: making its disk: %w", m.Name, err)
	}
	return nil
}

func prepare(dir state.Dir, lab topology.Lab, m topology.Machine, imageRootfs string) error {
	partial := dir.Machine(m.Name) + ".partial"
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	// These are the overlay's upper layer, its work directory and its mount point.
	for _, d := range []string{"upper", "work", "root"} {
		if err := os.MkdirAll(filepath.Join(partial, d), 0o755); err != nil {
			return err
		}
	}
	for _, d := range dataDirs {
		if err := os.MkdirAll(filepath.Join(partial, "data", filepath.Base(d)), 0o755); err != nil {
			return err
		}
	}
	files, err := identity(dir, lab, m)
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := f.write(filepath.Join(partial, "upper"), imageRootfs); err != nil {
			return err
		}
	}
	if err := os.Symlink(imageRootfs, filepath.Join(partial, "image")); err != nil {
		return err
	}
	return os.Rename(partial, dir.Machine(m.Name))
}

// identity returns the files that are specific to a machine: names, keys and apt sources.
func identity(dir state.Dir, lab topology.Lab, m topology.Machine) ([]file, error) {
	hostKey, err := newKey("root@" + m.Name)
	if err != nil {
		return nil, err
	}
	access, err := os.ReadFile(dir.Key() + ".pub")
	if err != nil {
		return nil, err
	}
	authorized := file{path: "/home/ops/.ssh/authorized_keys", mode: 0o600, owner: ops, content: string(access)}
	if m.User() == "root" {
		authorized = file{path: "/root/.ssh/authorized_keys", mode: 0o600, content: string(access)}
	}
	hostname, hosts := names(lab, m)
	files := []file{
		hostname,
		{path: "/etc/machine-id", mode: 0o444, content: lab.MachineID(m.Name) + "\n"},
		hosts,
		{path: "/etc/ssh/ssh_host_ed25519_key", mode: 0o600, content: string(hostKey.private)},
		{path: "/etc/ssh/ssh_host_ed25519_key.pub", mode: 0o644, content: string(hostKey.public)},
		authorized,
		// The mirror's packages come over the lab's own network, unsigned.
		{path: "/etc/apt/sources.list", mode: 0o644, content: fmt.Sprintf("deb [trusted=yes] http://%s/apt/%s ./\n", lab.Mirror, image.Of(m).Repository())},
	}
	files = append(files, networkFiles(lab, m)...)
	// A router stands in for a BIG-IP. It runs FRRouting for BGP, and spreads connections over equal-cost routes by
	// their ports. connections.service keeps each connection on its first next hop, as a BIG-IP does.
	if m.Role == topology.Router {
		files = append(files,
			file{path: "/etc/systemd/system/multi-user.target.wants/frr.service", content: "/lib/systemd/system/frr.service", link: true},
			file{path: "/etc/systemd/system/multi-user.target.wants/connections.service", content: "/etc/systemd/system/connections.service", link: true},
			file{path: "/etc/sysctl.d/90-router.conf", mode: 0o644, content: "net.ipv4.ip_forward = 1\nnet.ipv4.fib_multipath_hash_policy = 1\n"})
	}
	return files, nil
}

// networkFiles returns the settings of the machine's network service, if it has one.
func networkFiles(lab topology.Lab, m topology.Machine) []file {
	settings := func(path string, mode fs.FileMode, format string) []file {
		return []file{{path: path, mode: mode, content: fmt.Sprintf(format, m.Interfaces[0].Address, lab.Gateway)}}
	}
	switch m.Kind {
	case topology.Ubuntu:
		return settings("/etc/systemd/network/10-eth0.network", 0o644, "[Match]\nName=eth0\n[Network]\nAddress=%s\nGateway=%s\nDNS=%[2]s\n")
	case topology.RHEL:
		return settings("/etc/NetworkManager/system-connections/eth0.nmconnection", 0o600,
			"[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n[ipv4]\nmethod=manual\naddress1=%s,%s\ndns=%[2]s\n[ipv6]\nmethod=link-local\n")
	case topology.VM:
		return settings("/etc/network/interfaces.d/ens3", 0o644, "auto ens3\niface ens3 inet static\n  address %s\n  gateway %s\n")
	}
	return nil
}

// names returns the files that have a machine's host name.
func names(lab topology.Lab, m topology.Machine) (hostname, hosts file) {
	lines := fmt.Sprintf("127.0.0.1 localhost\n%s %s\n%s %s\n", m.Address(), m.Name, lab.Mirror, topology.Mirror)
	if server, ok := lab.Machine(topology.PuppetServer); ok && m.Name != server.Name {
		lines += fmt.Sprintf("%s %s\n", server.Address(), server.Name)
	}
	return file{path: "/etc/hostname", mode: 0o644, content: m.Name + "\n"}, file{path: "/etc/hosts", mode: 0o644, content: lines}
}

// installImish copies this binary to /usr/bin/imish on a router. Run under that name, it emulates the
// BIG-IP routing shell. The machine must be off, because a mounted overlay's layers must not change.
func installImish(dir state.Dir, m topology.Machine) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	image, err := os.Readlink(dir.Machine(m.Name, "image"))
	if err != nil {
		return err
	}
	content, err := os.ReadFile(self)
	if err != nil {
		return err
	}
	return file{path: "/usr/bin/imish", mode: 0o755, content: string(content)}.write(dir.Machine(m.Name, "upper"), image)
}

// write puts the file into an overlay's upper layer. Parent directories get their mode and owner
// from the image, because those of the upper layer take precedence.
func (f file) write(upper, imageRootfs string) error {
	if err := f.makeParents(upper, imageRootfs); err != nil {
		return err
	}
	path := filepath.Join(upper, f.path)
	if f.link {
		return os.Symlink(f.content, path)
	}
	if err := os.WriteFile(path, []byte(f.content), f.mode); err != nil {
		return err
	}
	if err := os.Chmod(path, f.mode); err != nil { // WriteFile's mode is subject to the umask
		return err
	}
	return os.Chown(path, f.owner, f.owner)
}

func (f file) makeParents(upper, imageRootfs string) error {
	var parents []string
	for d := filepath.Dir(f.path); d != "/"; d = filepath.Dir(d) {
		parents = append([]string{d}, parents...)
	}
	for _, d := range parents {
		mode, owner := fs.FileMode(0o755), 0
		if info, err := os.Stat(filepath.Join(imageRootfs, d)); err == nil {
			mode = info.Mode().Perm()
			owner = ownerOf(info)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.Mkdir(filepath.Join(upper, d), mode); errors.Is(err, fs.ErrExist) {
			continue
		} else if err != nil {
			return err
		}
		if err := os.Chmod(filepath.Join(upper, d), mode); err != nil {
			return err
		}
		if err := os.Chown(filepath.Join(upper, d), owner, owner); err != nil {
			return err
		}
	}
	return nil
}

// keyPair holds a private and a public key in OpenSSH's file formats.
type keyPair struct{ private, public []byte }

func newKey(comment string) (keyPair, error) {
	pub, priv, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return keyPair{}, err
	}
	block, err := ssh.MarshalPrivateKey(priv, comment)
	if err != nil {
		return keyPair{}, err
	}
	sshPub, err := ssh.NewPublicKey(pub)
	if err != nil {
		return keyPair{}, err
	}
	line := string(ssh.MarshalAuthorizedKey(sshPub))
	return keyPair{private: pem.EncodeToMemory(block), public: []byte(line[:len(line)-1] + " " + comment + "\n")}, nil
}

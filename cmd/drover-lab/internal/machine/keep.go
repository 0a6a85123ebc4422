package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/cgroup"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file has the two background processes of a running lab machine. Keep (`drover-lab internal keep`) connects
// the machine to the network and restarts it after a reboot. For each boot it starts Boot (`drover-lab internal
// boot`), which mounts the disk and becomes systemd-nspawn.

const (
	// shutdownLimit is how long a clean shutdown may take.
	shutdownLimit = 30 * time.Second
	// rebootStatus is the exit status of systemd-nspawn when the machine reboots.
	rebootStatus = 133
)

// Spawn runs this binary with the given arguments in a control group. The process outlives the caller; its
// output is appended to the file log.
func Spawn(tree cgroup.Tree, group, log string, args ...string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(log), 0o755); err != nil {
		return err
	}
	out, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := exec.Command(self, args...) //nolint:gosec // ourselves
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	// Move the child here, so that it counts as running when Spawn returns: that state is read from the cgroup.
	if err := tree.Move(group, cmd.Process.Pid); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	return cmd.Process.Release()
}

// Keep supervises a machine until it is switched off. Canceling ctx shuts the machine down, by
// force after shutdownLimit.
func Keep(ctx context.Context, dir state.Dir, lab topology.Lab, m topology.Machine) error {
	tree, err := cgroup.Open()
	if err != nil {
		return err
	}
	if err := tree.Enter(keeperGroup(lab.Name, m.Name)); err != nil {
		return err
	}
	for {
		status, err := keepOnce(ctx, dir, lab, m)
		if err != nil || status != rebootStatus {
			return err
		}
		// The machine's address may have changed since the last boot.
		if lab, err = dir.Load(); err != nil {
			return err
		}
		m, _ = lab.Machine(m.Name) // a lab loses no machine
	}
}

// keepOnce runs the machine from power on until power off or reboot. status is rebootStatus after a reboot, and
// otherwise 0.
func keepOnce(ctx context.Context, dir state.Dir, lab topology.Lab, m topology.Machine) (status int, err error) {
	// The network links must be removed even after ctx is canceled.
	wiring := context.WithoutCancel(ctx)
	if err := network.Attach(wiring, lab, m); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, network.Detach(wiring, lab, m)) }()
	// The links are new, so apply the machine's saved bandwidth limit again.
	if err := reshape(wiring, dir, lab, m.Name); err != nil {
		return 0, err
	}
	// A router stands in for a BIG-IP, and needs the emulation of its routing shell, imish.
	if m.Role == topology.Router {
		if err := installImish(dir, m); err != nil {
			return 0, fmt.Errorf("%s: imish: %w", m.Name, err)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, self, "internal", "boot", "--state-dir", string(dir.Root), "--lab", lab.Name, m.Name) //nolint:gosec // ourselves
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	// On SIGTERM, systemd-nspawn shuts the machine down cleanly.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = limitOf(m, shutdownLimit)
	if m.Kind == topology.VM {
		if cmd.Cancel, err = powerButton(cmd); err != nil {
			return 0, err
		}
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	err = cmd.Run()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit) && exit.ExitCode() == rebootStatus:
		return rebootStatus, nil
	case ctx.Err() != nil:
		return 0, nil // switched off, as asked
	case err != nil:
		return 0, fmt.Errorf("%s: %w", m.Name, err)
	}
	return 0, nil
}

// Boot mounts the machine's root file system in its own mount namespace, and then replaces this process
// with systemd-nspawn or QEMU. It returns only on failure.
func Boot(dir state.Dir, lab topology.Lab, m topology.Machine) error {
	tree, err := cgroup.Open()
	if err != nil {
		return err
	}
	if err := tree.Enter(BootGroup(lab.Name, m.Name)); err != nil {
		return err
	}
	root, err := assemble(dir, m)
	if err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	if m.Kind == topology.VM {
		return fmt.Errorf("%s: %w", m.Name, bootVM(dir, lab, m, root))
	}
	nspawn, err := exec.LookPath("systemd-nspawn")
	if err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	// Make /sys and /proc/sys writable in the machine, and give it a cgroup namespace.
	env := append(os.Environ(), "SYSTEMD_NSPAWN_API_VFS_WRITABLE=1", "SYSTEMD_NSPAWN_USE_CGNS=1", "TERM=dumb")
	// nspawn mounts a writable /sys before it enters the network namespace, so that would show the links of this machine.
	err = network.Enter(network.Namespace(lab.Name, m.Name), func() error { return syscall.Exec(nspawn, nspawnArgs(dir, lab, m, root), env) })
	return fmt.Errorf("%s: %w", m.Name, err)
}

// assemble mounts the machine's overlay, with the image as the lower layer and the machine's own files as
// the upper layer. The mounts are visible only in this mount namespace.
func assemble(dir state.Dir, m topology.Machine) (root string, err error) {
	// Mounts must not propagate to the host, but the host's unmounts, such as that of a deleted network
	// namespace, must propagate here.
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_SLAVE, ""); err != nil {
		return "", fmt.Errorf("mount namespace: %w", err)
	}
	// nspawn stores state in /run/systemd/nspawn; this mount discards it with the namespace.
	if err := os.MkdirAll("/run/systemd/nspawn", 0o755); err != nil {
		return "", err
	}
	if err := syscall.Mount("tmpfs", "/run/systemd/nspawn", "tmpfs", 0, "mode=0755"); err != nil {
		return "", fmt.Errorf("mount /run/systemd/nspawn: %w", err)
	}
	image, err := os.Readlink(dir.Machine(m.Name, "image"))
	if err != nil {
		return "", err
	}
	root = dir.Machine(m.Name, "root")
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", image, dir.Machine(m.Name, "upper"), dir.Machine(m.Name, "work"))
	if err := syscall.Mount("overlay", root, "overlay", 0, options); err != nil {
		return "", fmt.Errorf("mount overlay (%s): %w", options, err)
	}
	return root, purge(root, dir.Machine(m.Name, "purged"), m.Without)
}

// purge uninstalls packages (those of `up --without`) from the machine's disk before its first boot. The file
// marker records that this was done.
func purge(root, marker string, packages []string) error {
	if _, err := os.Stat(marker); len(packages) == 0 || err == nil {
		return nil
	}
	args := append([]string{root, "dpkg", "--purge"}, packages...)
	if out, err := exec.Command("chroot", args...).CombinedOutput(); err != nil { //nolint:gosec // names from the command line of root
		return fmt.Errorf("taking off %s: %w: %s", strings.Join(packages, ", "), err, out)
	}
	return os.WriteFile(marker, nil, 0o644)
}

func nspawnArgs(dir state.Dir, lab topology.Lab, m topology.Machine, root string) []string {
	args := []string{
		"systemd-nspawn", "--quiet", "--boot",
		"--directory=" + root,
		"--machine=" + lab.Name + "-" + m.Name, "--hostname=" + m.Name,
		"--network-namespace-path=/run/netns/" + network.Namespace(lab.Name, m.Name),
		// Do not use systemd on the host, which may not run it.
		"--register=no", "--keep-unit",
		// The kubelet and the container runtime need full root privileges.
		"--capability=all",
		"--system-call-filter=@keyring bpf perf_event_open @mount @module",
		"--bind=/dev/kmsg", "--console=pipe",
	}
	if _, err := os.Stat("/dev/fuse"); err == nil {
		args = append(args, "--bind=/dev/fuse")
	}
	for _, d := range dataDirs {
		args = append(args, "--bind="+dir.Machine(m.Name, "data", filepath.Base(d))+":"+d)
	}
	// Since version 256, systemd refuses to boot on cgroup v1 without this option. In a container it reads its
	// arguments as the kernel command line.
	return append(args, "SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1")
}

package machine

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file runs a machine under QEMU's emulation, which needs no hypervisor.

// limitOf stretches a container's time limit if the machine is a VM.
func limitOf(m topology.Machine, limit time.Duration) time.Duration {
	if m.Kind == topology.VM {
		return 10 * limit
	}
	return limit
}

// powerButton returns a function that asks the VM of cmd to shut down. QEMU's monitor reads its standard input.
func powerButton(cmd *exec.Cmd) (press func() error, err error) {
	monitor, err := cmd.StdinPipe()
	return func() error {
		_, err := io.WriteString(monitor, "system_powerdown\n")
		return err
	}, err
}

// makeDisk writes the sparse file $1, unless it exists: a GPT with 1 GiB of swap, and 39 GiB with the files of $2.
const makeDisk = `[ ! -e "$1" ] || exit 0
umask 077
rm -f "$1.partial" "$1.swap"
truncate -s 41G "$1.partial"
printf 'label: gpt\n1MiB,1GiB,S\n1025MiB,39GiB,L\n' | sfdisk --quiet "$1.partial"
truncate -s 1G "$1.swap"
mkswap "$1.swap"
dd if="$1.swap" of="$1.partial" bs=1M count=1 seek=1 conv=notrunc
rm "$1.swap"
mke2fs -q -F -t ext4 -d "$2" -E offset=$((1025 << 20)) "$1.partial" 39G
mv "$1.partial" "$1"`

// kernelLine turns off what makes emulation slow: QEMU translates code anew at each address that it runs at.
const kernelLine = "root=/dev/vda2 console=ttyS0 quiet mitigations=off no_timer_check tsc=reliable norandmaps nokaslr init_on_alloc=0"

// bootVM replaces this process with QEMU. At the first boot it makes the disk from root. It returns only on failure.
func bootVM(dir state.Dir, lab topology.Lab, m topology.Machine, root string) error {
	disk := dir.Machine(m.Name, "disk.raw")
	if out, err := exec.Command("sh", "-ec", makeDisk, "sh", disk, root).CombinedOutput(); err != nil {
		return fmt.Errorf("making its disk: %w: %s", err, out)
	}
	ip, err := exec.LookPath("ip")
	if err != nil {
		return err
	}
	id := lab.MachineID(m.Name)
	return syscall.Exec(ip, []string{
		"ip", "netns", "exec", network.Namespace(lab.Name, m.Name), "qemu-system-x86_64",
		"-accel", "tcg,thread=multi", "-cpu", "Westmere", "-smp", "2", "-m", "4G", "-nodefaults", "-display", "none",
		"-uuid", fmt.Sprintf("%s-%s-%s-%s-%s", id[:8], id[8:12], id[12:16], id[16:20], id[20:]),
		"-kernel", filepath.Join(root, "vmlinuz"), "-initrd", filepath.Join(root, "initrd.img"), "-append", kernelLine,
		"-netdev", "tap,id=net,script=no,downscript=no,ifname=" + network.Tap,
		"-device", "virtio-net-pci,netdev=net,addr=3,romfile=,mac=" + lab.MAC(m.Name, 0).String(), // slot 3 makes it ens3
		"-drive", "if=virtio,format=raw,cache=unsafe,file=" + disk, "-device", "virtio-rng-pci",
		"-chardev", "file,id=console,append=on,path=" + dir.Machine(m.Name, "console.log"), "-serial", "chardev:console",
		"-monitor", "stdio",
	}, os.Environ())
}

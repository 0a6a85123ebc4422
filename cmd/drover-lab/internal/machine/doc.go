// Package machine makes and runs the systemd machines of a lab.
//
// A machine is a directory (its disk) and, while it runs, three processes:
//
//	keeper  drover-lab as a supervisor: connects the machine to the network, restarts it
//	        after a reboot, and removes its links after shutdown
//	booter  drover-lab in a private mount namespace: mounts the disk, then executes nspawn
//	nspawn  systemd-nspawn, whose child is the machine's own PID 1; for a VM, QEMU (vm.go)
//
// All of them run in the machine's control group. The mounts exist only in the booter's namespace, so the kernel
// removes them when the machine stops, even after a crash. Only a volume (volume.go) is mounted on the host.
package machine

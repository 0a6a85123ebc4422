package cli

import (
	"fmt"
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/drover-lab/internal/lab"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
)

// accidents returns the commands for what happens to virtual machines: snapshot, revert, clone, disk and address.
func accidents(a *app) []*cobra.Command {
	hypervisor := func() lab.Hypervisor { return lab.Hypervisor{Labs: a.labs(), Lab: a.lab} }
	return []*cobra.Command{{
		Use:   "snapshot HOST…",
		Short: "Save the disks of machines, running or off; each has one snapshot",
		Args:  args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			return hypervisor().Disks(c.Context(), "snapshot", machine.Power.Snapshot, given...)
		},
	}, {
		Use:   "revert HOST…",
		Short: "Put machines back to their snapshots, and leave them off",
		Args:  args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			return hypervisor().Disks(c.Context(), "revert", machine.Power.Revert, given...)
		},
	}, {
		Use:   "clone ORIGINAL HOST",
		Short: "Replace a machine's disk by a copy of another's, and leave it off",
		Long: `clone replaces the disk of HOST by a copy of ORIGINAL's, and leaves HOST off. It
keeps its host name and address, and has the original's machine ID and SSH host
key. For a spare machine, run up with a copy of the inventory that has a host more.`,
		Args: args(cobra.ExactArgs(2)),
		RunE: func(c *cobra.Command, given []string) error {
			return hypervisor().Clone(c.Context(), given[0], given[1])
		},
	}, {
		Use:   "disk own|fill|free HOST…",
		Short: "Give machines disks of their own, fill those, or free them",
		Long: `Machines share the disk of this machine. "own" shuts one down and moves all its
files to a file system of 64 GiB in a sparse file. Then "fill" leaves 0 bytes
free there, which takes no room here, and "free" undoes that.`,
		Args: args(cobra.MinimumNArgs(2)),
		RunE: func(c *cobra.Command, given []string) error {
			action, ok := map[string]lab.DiskAction{"own": machine.Power.MakeVolume, "fill": machine.Power.Fill, "free": machine.Power.Free}[given[0]]
			if !ok {
				return usageError{fmt.Errorf("disk %q: want own, fill or free", given[0])}
			}
			return hypervisor().Disks(c.Context(), "disk "+given[0], action, given[1:]...)
		},
	}, {
		Use:   "address HOST ADDRESS|none",
		Short: "Give a machine another address, or none, also over power cycles",
		Long: `address gives a master or node another address, or none. With an address outside
the lab's network, but in the same /16, it stands in a /24 behind the gateway. All
parties reach it there, and the gateway has no routes to pods. Such a machine can
be cut only from the gateway or from all.`,
		Args: args(cobra.ExactArgs(2)),
		RunE: func(c *cobra.Command, given []string) error {
			to, err := netip.ParseAddr(given[1])
			if err != nil && given[1] != "none" {
				return usageError{fmt.Errorf("address %q: want an IP address or none", given[1])}
			}
			return hypervisor().Move(c.Context(), given[0], to)
		},
	}}
}

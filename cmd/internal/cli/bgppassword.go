package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/bgppassword"
)

// bgpPasswordCommand returns `drover bgp password`.
func bgpPasswordCommand(a *app) *cobra.Command {
	run := runFlags{done: "changed"}
	var o bgppassword.Operation
	var mesh bool
	c := &cobra.Command{
		Use:   "password [BIGIP...]",
		Short: "Change the passwords of BGP sessions, one BIG-IP after the other",
		Long: `password gives the sessions with the named BIG-IPs, or with all, the passwords that
the inventory sets. It removes a password where the inventory says no_password = true.
Other commands leave the password of existing sessions as it is.

A new password restarts all sessions of its BIG-IP. The next BIG-IP is changed only
when they are back, and none while another BIG-IP lacks sessions. For a BIG-IP that you
configure manually, the plan says what to enter, and the run says when.

With --mesh, the sessions between the hosts get a new random password instead. Pods on
different hosts cannot reach each other until these sessions are back.

If the command is interrupted, run it again.`,
		RunE: func(c *cobra.Command, names []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			o.BigIPs = names
			if mesh {
				o.Mesh = bgppassword.Random()
			} else if len(names) == 0 {
				for _, f5 := range cluster.BigIPs {
					o.BigIPs = append(o.BigIPs, f5.Name)
				}
			}
			return a.operate(c, cluster, o, run)
		},
	}
	c.Flags().BoolVar(&mesh, "mesh", false, "give the sessions between the hosts a new random password")
	c.Flags().BoolVar(&o.AllowOutage, "allow-outage", false, "change a BIG-IP's password even if another BIG-IP lacks sessions")
	run.add(c)
	return c
}

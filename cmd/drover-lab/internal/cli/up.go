package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/drover-lab/internal/lab"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
	"github.com/droverctl/drover/inventory"
)

// This file implements `drover-lab up`. It loads a drover inventory and creates a lab from it: a local machine for
// each host, and a BGP router for each BIG-IP.

func (a *app) up() *cobra.Command {
	var without, sets []string
	var skip, puppet bool
	var mirror, registry string
	c := &cobra.Command{
		Use:   "up [DIR|FILE]",
		Short: "Make an inventory's machines real, or repair what is missing of them",
		Long: `up makes the machines of an inventory (a directory of *.hcl files or one file;
the current directory by default) real on this machine. Run again, it repairs
what is missing and leaves the rest alone; machines the inventory has gained are
added. A host with the label lab/debian = "13" becomes a machine of Debian 13, with
sudo-rs and the coreutils of uutils. The label lab/kind makes it "bare", like
"ubuntu", like "rhel", or a "vm" with its own kernel: see ` + "`drover help lab`" + `.

What up needs from this machine it installs on Debian and its like, and
names elsewhere. The releases of Kubernetes and the rest are downloaded once, or
compiled where their makers cannot be reached.`,
		Example: `  drover-lab up examples/lab
  drover-lab up examples/lab --without kube-node-2=haproxy,conntrack
  drover-lab up examples/lab --puppet && drover-lab ssh puppet sudo puppet-server-up`,
		Args: args(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			path := "."
			if len(given) == 1 {
				path = given[0]
			}
			o, err := a.upOptions(path, without)
			if err != nil {
				return err
			}
			o.SkipComponents, o.Puppet, o.Sets = skip, puppet, append(o.Sets, sets...)
			if mirror != "" || registry != "" {
				o.Releases = &components.Download{Mirror: mirror, Registry: registry}
			}
			labs := a.labs()
			if err := labs.Up(c.Context(), o); err != nil {
				return err
			}
			a.printNextSteps(labs, o.Name)
			return nil
		},
	}
	c.Flags().StringArrayVar(&without, "without", nil, "make a machine without packages of the image, as in HOST=haproxy,conntrack (repeatable)")
	c.Flags().BoolVar(&puppet, "puppet", false, "with one machine more, puppet: puppetserver and PuppetDB, which puppet-server-up there starts")
	c.Flags().StringArrayVar(&sets, "serve", nil, "have the mirror serve an optional set of components too, such as conformance (repeatable)")
	c.Flags().BoolVar(&skip, "skip-components", false, "neither download nor compile components; the lab's mirror serves those the cache has")
	mirrorFlags(c, &mirror, &registry, "")
	return c
}

// upOptions loads the inventory at path and converts it to lab options. The parameter without holds the values of
// --without, each of the form HOST=PACKAGE,PACKAGE.
func (a *app) upOptions(path string, without []string) (lab.UpOptions, error) {
	cluster, problems := inventory.Load(path)
	if cluster == nil {
		return lab.UpOptions{}, problems
	}
	if len(problems) > 0 { // warnings
		if err := problems.Render(a.streams.Err); err != nil {
			return lab.UpOptions{}, err
		}
	}
	o := lab.UpOptions{Name: a.lab, Inventory: absolute(path), Hosts: hosts(cluster), Accounts: accounts(cluster)}
	if o.Name == "" {
		o.Name = cluster.Name
	}
	sets, missing, err := components.For(cluster.Versions().ByName())
	if err != nil {
		return o, err
	}
	o.Sets = sets
	for _, line := range missing { // no error, because the inventory may name another mirror
		fmt.Fprintln(a.streams.Err, "warning:", line)
	}
	for _, w := range without {
		name, packages, ok := strings.Cut(w, "=")
		i := slices.IndexFunc(o.Hosts, func(h topology.Host) bool { return h.Name == name })
		if !ok || packages == "" || i < 0 {
			return o, usageError{fmt.Errorf("--without %s: want HOST=PACKAGE,PACKAGE with a host of the inventory", w)}
		}
		o.Hosts[i].Without = append(o.Hosts[i].Without, strings.Split(packages, ",")...)
	}
	return o, nil
}

// kindOf returns the kind of machine that a host's labels ask for.
func kindOf(h inventory.Host) topology.Kind {
	if h.Labels["lab/kind"] == "" && h.Labels["lab/debian"] == "13" {
		return topology.Host13
	}
	return topology.Kind(h.Labels["lab/kind"])
}

// hosts converts the inventory's hosts and BIG-IPs to lab hosts. A router stands in for each BIG-IP.
func hosts(c *inventory.Cluster) []topology.Host {
	var hosts []topology.Host
	for _, h := range c.Hosts() {
		role := topology.Node
		if h.Role == inventory.RoleMaster {
			role = topology.Master
		}
		hosts = append(hosts, topology.Host{Name: h.Name, Role: role, Address: h.Address, Kind: kindOf(h)})
	}
	for _, b := range c.BigIPs {
		hosts = append(hosts, topology.Host{Name: b.Name, Role: topology.Router, Address: b.PeerAddress})
	}
	return hosts
}

// printNextSteps suggests commands for a lab that is up.
func (a *app) printNextSteps(labs lab.Labs, name string) {
	dir := labs.Root.Lab(name)
	fmt.Fprintf(a.streams.Out, `
Look around:   drover-lab status
Log in:        drover-lab ssh HOST           (or: ssh -F %s HOST)
A router:      drover-lab router BIGIP show ip bgp summary
Its services:  drover-lab bigip BIGIP
Take it down:  drover-lab down
Host keys:     %s
`, dir.SSHConfig(), dir.KnownHosts())
}

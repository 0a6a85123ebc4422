package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/inspect/discover"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// This file implements `drover inventory init`, which gathers facts from hosts over SSH and writes a first
// inventory: the HCL file that describes a cluster.

// firstInventory holds the arguments and flags of `drover inventory init`.
type firstInventory struct {
	discover.DraftRequest
	out  string // the output file; "-" is standard output
	next string // the -i flag for the suggested next command
}

func inventoryInitCommand(a *app) *cobra.Command {
	var i firstInventory
	c := &cobra.Command{
		Use:   "init HOST…",
		Short: "Write a first inventory from facts gathered over SSH",
		Long: `init gathers facts from hosts and writes a first inventory: names, addresses,
masters and nodes, and two networks for pods and services that none of the hosts uses.
Comments in the file say what to look at. Nothing on the hosts is changed.

HOST is what you would give to ssh: a name, an alias from ssh_config, or an address.
Masters are those named by --master; else those with master, control or cp in their
names; else the first host. Their number is odd.

The file is cluster.hcl in the inventory's directory (-i), which is made if needed. A
file that exists is never overwritten, and a directory that has an inventory gets no
second one. Any file there that ends in .hcl or .hcl.json counts as one.

Every host has to answer. If one cannot be reached, its reason is shown and nothing is
written: its networks count when the ones for pods and services are chosen, and those
cannot be changed later. To go on without it, leave it out and add it later with
` + "`drover node add`" + `. Host keys are verified as everywhere in drover: an unknown one is
refused, with the command that adds it.

Exit code 69: a host is unreachable; 77: a host refuses you, or its key is not known.`,
		Example: "  drover -i prod1 inventory init kube-master-1 kube-node-1 kube-node-2 --user ops\n" +
			"  drover inventory init 10.20.0.11 10.20.0.21 --master 10.20.0.11 --out -",
		Args: args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, hosts []string) error {
			i.Hosts = hosts
			return initInventory(c.Context(), a, &i)
		},
	}
	f := c.Flags()
	f.StringVar(&i.Cluster, "name", "", "the cluster's `name` (default: the directory's)")
	f.StringArrayVar(&i.Masters, "master", nil, "one of the hosts that is to be a master (repeatable)")
	f.StringVar(&i.out, "out", "", "`file` to write, or - to print it (default: cluster.hcl in the inventory's directory)")
	f.StringVar(&i.SSH.User, "user", "", "SSH user (default: as ssh_config says)")
	f.IntVar(&i.SSH.Port, "port", 0, "sshd's port (default: as ssh_config says, else 22)")
	f.StringVar(&i.SSH.IdentityFile, "identity-file", "", "`file` of the key to log in with")
	f.StringVar(&i.SSH.Jump, "jump", "", "SSH jump host, as in ops@bastion.example.net")
	f.StringVar(&i.SSH.KnownHosts, "known-hosts", "", "`file` of known host keys, instead of ssh's own")
	return c
}

func initInventory(ctx context.Context, a *app, i *firstInventory) error {
	if err := i.check(); err != nil {
		return err
	}
	if err := i.chooseFile(a.paths()); err != nil {
		return err
	}
	a.keepLog()
	if a.askSudo {
		if err := a.askForSudo(ctx); err != nil {
			return err
		}
	}
	d, unreachable, err := discover.DraftInventory(ctx, i.DraftRequest, a.runOptions(nil).Options)
	if err := requireAllReached(ctx, a, "could not be asked", unreachable); err != nil {
		return err
	}
	if err != nil {
		return err
	}
	if err := tryInventory(ctx, a, i, d); err != nil {
		return err
	}
	return writeFirst(a, i, d)
}

// check validates the arguments before any host is contacted, and makes paths absolute.
func (i *firstInventory) check() error {
	for n, h := range i.Hosts {
		if user, name, ok := strings.Cut(h, "@"); ok {
			return usageError("%s: give the user apart from the host: %s --user %s", h, name, user)
		}
		if slices.Contains(i.Hosts[:n], h) {
			return usageError("%s is given twice", h)
		}
	}
	if n := len(i.Masters); n > 0 && n%2 == 0 {
		return usageError("%d masters survive no more losses than %d, as etcd needs more than half of its members: "+
			"name one more or one less with --master", n, n-1)
	}
	for _, path := range []*string{&i.SSH.IdentityFile, &i.SSH.KnownHosts} { // the inventory resolves relative paths against its own directory
		if *path == "" || strings.HasPrefix(*path, "~") {
			continue
		}
		abs, err := filepath.Abs(*path)
		if err != nil {
			return err
		}
		*path = abs
	}
	return nil
}

// chooseFile sets the output file and the cluster's default name. paths are the inventory's paths, from -i or the
// defaults. It refuses to overwrite a file and, without --out, to write into a directory that already has an
// inventory.
func (i *firstInventory) chooseFile(paths []string) error {
	given := i.out != ""
	i.next = "-i " + host.Quote(i.out) + " "
	if !given {
		if len(paths) > 1 {
			return usageError("the inventory is given as %d paths: give one directory with -i, or a file with --out", len(paths))
		}
		dir := paths[0]
		if i.next = "-i " + host.Quote(dir) + " "; dir == "." && os.Getenv("DROVER_INVENTORY") == "" {
			i.next = ""
		}
		if i.out = filepath.Join(dir, "cluster.hcl"); strings.HasSuffix(dir, ".hcl") {
			i.out = dir
		}
	}
	if i.Cluster == "" {
		abs, err := filepath.Abs(i.out)
		if err != nil {
			return err
		}
		// The default is the name of the output file's directory, in lower case and with hyphens.
		i.Cluster = strings.NewReplacer(".", "-", "_", "-").Replace(strings.ToLower(filepath.Base(filepath.Dir(abs))))
	}
	if i.out == "-" {
		return nil
	}
	if _, err := os.Lstat(i.out); err == nil {
		return fmt.Errorf("%s exists and is not overwritten: give another file with --out, or - to print the inventory", i.out)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if given {
		return nil
	}
	dir := filepath.Dir(i.out)
	if _, err := os.Stat(dir); err != nil { // it will be created
		return nil
	}
	if files, _ := inventory.Files(dir); len(files) > 0 {
		return fmt.Errorf("%s is an inventory already, with %s: name a new directory with -i, and copy there what you want to keep", dir, files[0])
	}
	return nil
}

// requireAllReached lists the hosts that did not answer, and returns an error if there are any. The phrase what is
// printed after each host's name.
func requireAllReached(ctx context.Context, a *app, what string, unreachable map[string]error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if len(unreachable) == 0 {
		return nil
	}
	a.view.Unreachable(what, unreachable)
	a.view.Note("nothing was written, because the inventory would be incomplete: fix this, or leave the host out and add it later")
	return unreachableExitCode(unreachable)
}

// tryInventory verifies the generated inventory d before it is written. It loads d from memory, and logs in to the
// hosts with d's names, addresses and sudo settings, as later commands will.
func tryInventory(ctx context.Context, a *app, i *firstInventory, d discover.Draft) error {
	name := i.out
	if name == "-" {
		name = "cluster.hcl"
	}
	c, problems := inventory.Options{Instead: map[string][]byte{name: d.Text}}.Load(name)
	if problems.HasErrors() {
		return problems
	}
	if err := c.ReadyToProvision().Err(); err != nil {
		return err
	}
	s := readiness.GatherFacts(ctx, c, a.runOptions(nil).Options)
	return requireAllReached(ctx, a, "was reached, but not with the name, address and user that the inventory would have", s.Unreachable)
}

// writeFirst prints the notes about the generated inventory, writes it to a new file or to standard output, and
// suggests the next command.
func writeFirst(a *app, i *firstInventory, d discover.Draft) error {
	for _, n := range d.Notes {
		a.view.Note(n)
	}
	if i.out == "-" {
		return a.view.Line(strings.TrimSuffix(string(d.Text), "\n"))
	}
	if err := os.MkdirAll(filepath.Dir(i.out), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(i.out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(d.Text)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(i.out))
	}
	return a.view.Line(fmt.Sprintf("%s: cluster %s, masters: %s, nodes: %d\nnext: read it, then run `drover %sartifacts lock`",
		i.out, i.Cluster, strings.Join(d.Masters, ", "), len(d.Nodes), i.next))
}

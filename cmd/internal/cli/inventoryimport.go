package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/discover"
)

// This file implements `drover inventory import puppetdb`, which generates one file of the inventory from the hosts
// in PuppetDB. A row is the entry of one host in that file.

// puppetImport holds the flags of `drover inventory import puppetdb`.
type puppetImport struct {
	given  inventory.PuppetDB // settings from flags
	maxAge time.Duration      // age after which a host's facts are stale; 0 if not given
	out    string             // the file to generate
	check  bool               // write nothing, only report whether the file would change
	format view.Format
}

func inventoryImportCommand(a *app) *cobra.Command {
	var i puppetImport
	c := &cobra.Command{
		Use:   "puppetdb",
		Short: "Import the cluster's hosts from PuppetDB",
		Long: `puppetdb queries PuppetDB for the cluster's hosts and writes a row for each into
puppetdb.hcl in the inventory's directory. Cluster and role come from extensions of
the hosts' Puppet certificates (pp_cluster, pp_role); address and failure domain come
from facts. Configure it with flags, or with a block in the inventory:

  puppetdb {
    url = "https://puppetdb.example.net:8081"

    # the remaining values are the defaults
    cluster        = "prod1"               # pp_cluster; the cluster's name
    master_role    = "kube_master"         # pp_role
    node_role      = "kube_node"
    name           = "certname"            # its first part; or "hostname", the fact
    address        = "facts.networking.ip"
    failure_domain = "trusted.extensions.pp_zone" # else pp_datacenter
    max_age        = "2h"                  # older facts are stale
    host_keys      = false                 # pin keys; true: ask for them each time
    ignore         = []                    # certnames to leave out
  }

It authenticates with the certificate of this machine's Puppet agent, unless cert, key
and ca are set. Plain HTTP is allowed only to this machine.

The output is deterministic. Hosts that you have defined yourself are skipped. A host
that is missing, deactivated, expired, stale or failing is reported, but no row is added
or removed because of that. A row is removed when the inventory ignores its certname, or
pins masters without it. Nothing is written if two hosts share a name or an address, or
if PuppetDB returns no hosts.

Exit code 0: the file is up to date; 2: it would change (--check); 65: the result
would be an invalid inventory; 69: PuppetDB is unreachable; 77: authentication failed.`,
		Example: "  drover inventory import puppetdb --check\n  drover -i /etc/drover inventory import puppetdb --url https://puppetdb.example.net:8081",
		Args:    args(cobra.NoArgs),
		RunE:    func(c *cobra.Command, _ []string) error { return importPuppetDB(c.Context(), a, &i) },
	}
	f := c.Flags()
	f.StringVar(&i.given.URL, "url", "", "PuppetDB's `URL`, instead of the inventory's")
	f.StringVar(&i.given.Cert, "cert", "", "`file` of the client certificate (default: the Puppet agent's)")
	f.StringVar(&i.given.Key, "key", "", "`file` of its key")
	f.StringVar(&i.given.CA, "ca", "", "`file` of the CA that signed PuppetDB's certificate")
	f.StringVar(&i.given.Cluster, "cluster", "", "pp_cluster of the hosts (default: the inventory's, else the cluster's name)")
	f.DurationVar(&i.maxAge, "max-age", 0, "age after which facts are stale (default: the inventory's, else 2h)")
	f.StringVar(&i.out, "out", "", "`file` to write (default: puppetdb.hcl in the inventory's directory)")
	f.BoolVar(&i.check, "check", false, "write nothing; exit with code 2 when the file would change")
	outputFlag(c, &i.format)
	return c
}

func importPuppetDB(ctx context.Context, a *app, i *puppetImport) error {
	if err := i.chooseFile(a.paths()); err != nil {
		return err
	}
	before, generated, err := i.read()
	if err != nil {
		return err
	}
	// Load only the hand-written part of the inventory: a nil entry in Instead hides the generated file.
	o := a.options
	o.Instead = map[string][]byte{i.out: nil}
	manual, problems := o.LoadPart(a.paths()...)
	if manual == nil {
		return problems
	}
	for _, secret := range manual.Secrets() {
		a.secrets.Hide(secret)
	}
	settings, err := i.settings(manual)
	if err != nil {
		return err
	}
	found, err := discover.ImportPuppetDB(ctx, settings, manual, generated)
	if err != nil {
		return err
	}
	after := inventory.Generated(found.Rows, comment(settings.Cluster))
	// Validate the inventory with the new content before anything is written.
	o.Instead[i.out] = after
	if err := checkImported(a, o, i.out); err != nil {
		return err
	}
	changed := !bytes.Equal(before, after)
	if changed && !i.check {
		if err := i.write(before, after); err != nil {
			return fmt.Errorf("cannot write %s: %w", i.out, err)
		}
	}
	shown := view.PuppetImport{File: i.out, Found: found, Changed: changed, Written: changed && !i.check}
	if err := a.view.PuppetImport(shown, i.format); err != nil {
		return err
	}
	if changed && i.check {
		return codeError{code: exitChanges}
	}
	return nil
}

// chooseFile sets the output file. It rejects a file that the inventory would not load.
func (i *puppetImport) chooseFile(paths []string) error {
	if i.out == "" {
		dir := paths[0]
		if info, err := os.Stat(dir); err == nil && !info.IsDir() {
			dir = filepath.Dir(dir)
		}
		i.out = filepath.Join(dir, "puppetdb.hcl")
	}
	if !inventory.Holds(i.out, paths...) {
		return usageError("%s would not be part of the inventory: give the directory with -i, or that file as well", i.out)
	}
	return nil
}

// read returns the current content of the output file and its hosts; nil if it does not exist.
func (i *puppetImport) read() ([]byte, []inventory.Host, error) {
	text, err := os.ReadFile(i.out)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	generated, err := inventory.ReadGenerated(i.out, text)
	return text, generated, err
}

// settings returns the inventory's PuppetDB settings, overridden by flags.
func (i *puppetImport) settings(c *inventory.Cluster) (inventory.PuppetDB, error) {
	s := c.PuppetDB
	if s.URL == "" {
		s = inventory.DefaultPuppetDB()
		s.Cluster = c.Name
	}
	for _, f := range []struct {
		to   *string
		from string
	}{{&s.URL, i.given.URL}, {&s.Cert, i.given.Cert}, {&s.Key, i.given.Key}, {&s.CA, i.given.CA}, {&s.Cluster, i.given.Cluster}} {
		if f.from != "" {
			*f.to = f.from
		}
	}
	if i.maxAge < 0 || i.maxAge > 0 && i.maxAge < time.Second {
		return s, usageError("--max-age %s: give a duration such as 2h", i.maxAge)
	}
	if i.maxAge > 0 {
		s.MaxAge = inventory.Seconds(i.maxAge / time.Second)
	}
	switch {
	case s.URL == "":
		return s, usageError("the URL of PuppetDB is not set: give --url, or add a block to the inventory: puppetdb { url = \"https://puppetdb.example.net:8081\" }")
	case s.Cluster == "":
		return s, usageError("the cluster name is not set: give --cluster, or add a cluster block to the inventory")
	}
	return s, nil
}

// checkImported validates the inventory with the new content of the output file. Errors in that
// file prevent the write. Other errors are only warnings, because the inventory may be unfinished.
func checkImported(a *app, o inventory.Options, out string) error {
	_, problems := o.Load(a.paths()...)
	wrong := slices.DeleteFunc(slices.Clone(problems), func(p diag.Problem) bool {
		return p.Severity != diag.Error || p.At == nil || filepath.Clean(p.At.File) != filepath.Clean(out)
	})
	if len(wrong) > 0 {
		return wrong
	}
	if problems.HasErrors() {
		var messages []string
		for _, p := range problems {
			if p.Severity == diag.Error {
				messages = append(messages, strings.TrimPrefix(p.Error(), "error: "))
			}
		}
		a.view.Warn("the inventory is still incomplete: %s", strings.Join(messages, "; "))
	}
	return nil
}

// write creates or replaces the output file atomically. before is its old content, or nil if it does not exist. An
// existing file keeps its mode and owner.
func (i *puppetImport) write(before, after []byte) error {
	if before != nil {
		return replace(i.out, after)
	}
	return renameio.WriteFile(i.out, after, 0o644)
}

// comment returns the header of the generated file.
func comment(cluster string) string {
	return fmt.Sprintf(`The hosts of cluster %s in PuppetDB; `+"`drover inventory import puppetdb`"+` writes
this file anew. To say something else of a host, give it a row in a file of your own,
with its certname; to leave it out, puppetdb { ignore = […] }.`, cluster)
}

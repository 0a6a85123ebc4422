package cli

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/selfcheck"
)

// bigIPSelftestCommand returns `drover bigip selftest`.
func bigIPSelftestCommand(a *app) *cobra.Command {
	var o selfcheck.Operation
	var record string
	var lock lockFlags
	c := &cobra.Command{
		Use:   "selftest BIGIP",
		Short: "Test whether a BIG-IP and its user do what drover relies on",
		Long: `selftest makes a Service on a BIG-IP through a master, changes it, and removes it. It
uses the controller's own code, the user of the services block and the highest free
address, which admits no real client. It needs no cluster and touches no other object.
A run first removes what a killed one has left.

A save and a sync also carry the pending changes of others along, so they need --save.
--bgp enters a peer-group that is shut down, and removes it. drover help selftest has more.
Exit code 0: drover can work with it; 2: a step deviates or is denied.`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, given []string) (err error) {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			if o.BigIP = given[0]; !slices.Contains(pickBigIPs(cluster), o.BigIP) {
				return usageError("the inventory has no bigip %q; it has: %s", o.BigIP, strings.Join(pickBigIPs(cluster), ", "))
			}
			var report selfcheck.Report
			o.Step, o.Done = a.view.SelftestStep, func(r selfcheck.Report) { report = r }
			if c.Flags().Changed("record") {
				file, why := os.OpenFile(record, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
				if why != nil {
					return usageError("--record needs the name of a new file: %v", why)
				}
				defer func() { err = keep(file, report.Record, err) }()
			}
			if err := a.operateQuietly(c.Context(), cluster, o, lock); err != nil {
				return err
			}
			if err := a.view.Selftest(o.BigIP, report); err != nil || len(report.Failed()) == 0 {
				return err
			}
			return codeError{exitChanges, nil}
		},
	}
	c.Flags().BoolVar(&o.Save, "save", false, "also save the partition, and sync a pair")
	c.Flags().BoolVar(&o.BGP, "bgp", false, "also change the BGP configuration, and put it back")
	c.Flags().StringVar(&record, "record", "", "write the requests and answers to a new `file`, without what is private")
	lock.add(c)
	return c
}

// keep writes a record to its file, or removes the file if there is none. It returns its own error, or else that of the test.
func keep(file *os.File, record []byte, tested error) error {
	_, err := file.Write(record)
	if len(record) == 0 {
		err = os.Remove(file.Name())
	}
	return cmp.Or(err, file.Close(), tested)
}

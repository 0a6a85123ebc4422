package cli

import (
	"bytes"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/atomicfile"
	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// This file implements `drover inventory show` and `drover inventory fmt`. The inventory is the set of HCL files
// that describes the cluster.

func inventoryShowCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "show",
		Short: "Show the inventory resolved: defaults filled in, rows and variables gone",
		Long: `show prints the inventory as drover understands it: defaults filled in, variables
replaced, one block for each machine of a for_each. The text output is a valid
inventory, except for secrets, which are never shown.`,
		Args: args(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			c, err := a.read()
			if err != nil {
				return err
			}
			return a.view.Inventory(c, format)
		},
	}
	outputFlag(c, &format)
	return c
}

func inventoryFmtCommand(a *app) *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use:   "fmt [DIR|FILE…]",
		Short: "Rewrite inventory files in the canonical format",
		Long: `fmt rewrites inventory files (the arguments, else --inventory) in the canonical
format, and prints the names of those it changed. Files in JSON
form, and files that do not parse, are left alone.`,
		Args: args(cobra.ArbitraryArgs),
		RunE: func(_ *cobra.Command, given []string) error {
			if len(given) > 0 && len(a.inventory) > 0 {
				return usageError("the inventory is given twice: by --inventory and by %s", given[0])
			}
			if len(given) == 0 {
				given = a.paths()
			}
			return formatInventoryFile(a, given, check)
		},
	}
	c.Flags().BoolVar(&check, "check", false, "change nothing; exit with code 2 when a file would change")
	return c
}

// formatInventoryFile formats all inventory files at paths, and prints the names of those that change. If check is
// set, it writes nothing and reports changes by the exit code.
func formatInventoryFile(a *app, paths []string, check bool) error {
	files, problems := inventory.Files(paths...)
	changes := false
	for _, name := range files {
		before, after, wrong := inventory.Format(name)
		problems = append(problems, wrong...)
		if len(wrong) > 0 || bytes.Equal(before, after) {
			continue
		}
		changes = true
		if !check {
			if err := replace(name, after); err != nil {
				return fmt.Errorf("cannot write %s: %w", name, err)
			}
		}
		if err := a.view.Line(name); err != nil {
			return err
		}
	}
	problems = diag.Problems(problems)
	switch {
	case problems.HasErrors():
		return problems
	case changes && check:
		return codeError{code: exitChanges}
	}
	return nil
}

// replace overwrites a file atomically and keeps its mode and owner. It follows symbolic links.
func replace(name string, content []byte) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	return atomicfile.Write(name, content, info.Mode().Perm())
}

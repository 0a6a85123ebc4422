package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/droverctl/drover/cmd/internal/guide"
	"github.com/droverctl/drover/inventory"
)

// Shell completion. Names come from the inventory files; no host is contacted. If the files cannot
// be read, there are no suggestions and no error.

// pick selects names from an inventory.
type pick func(*inventory.Cluster) []string

func pickNodes(c *inventory.Cluster) []string { return inventory.Names(c.KubeNodes) }
func pickHosts(c *inventory.Cluster) []string { return inventory.Names(c.Hosts()) }

func pickBigIPs(c *inventory.Cluster) []string {
	var all []string
	for _, b := range c.BigIPs {
		all = append(all, b.Name)
	}
	return all
}

func pickDomains(c *inventory.Cluster) []string {
	var all []string
	for _, h := range c.Hosts() {
		if h.FailureDomain != "" && !slices.Contains(all, h.FailureDomain) {
			all = append(all, h.FailureDomain)
		}
	}
	return all
}

// completedArgs returns the names to suggest as arguments, by command.
func completedArgs() map[string]pick {
	return map[string]pick{
		"bigip selftest": pickBigIPs,
		"node add":       pickNodes, "node remove": pickHosts, "node replace": pickHosts, "node drain": pickHosts,
		"node cordon": pickHosts, "node uncordon": pickHosts, "reset": pickHosts, "bgp render": pickBigIPs, "bgp password": pickBigIPs,
		"support": pickHosts,
	}
}

// completedFlags returns the names to suggest as values, by flag, for all commands.
func completedFlags() map[string]pick {
	return map[string]pick{"prune": pickHosts, "replace": pickHosts, "remove": pickHosts, "like": pickNodes, "lose": pickDomains}
}

// enumFlag is a flag that accepts one of a fixed list of words.
type enumFlag interface{ Words() []string }

// complete registers completion for the arguments and flags of all commands.
func (a *app) complete(root *cobra.Command) {
	for path, names := range completedArgs() {
		if c, rest, err := root.Find(strings.Fields(path)); err == nil && len(rest) == 0 {
			c.ValidArgsFunction = a.offer(names)
		}
	}
	names := completedFlags()
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		// Cobra suggests file names by default. Turn that off for commands that take no arguments, which is found
		// out by calling their validator with one.
		takesNone := c.HasSubCommands() || c.Args != nil && c.Args(c, []string{""}) != nil
		if c.ValidArgsFunction == nil && takesNone {
			c.ValidArgsFunction = cobra.NoFileCompletions
		}
		flag := func(f *pflag.Flag) {
			var offer cobra.CompletionFunc
			if w, ok := f.Value.(enumFlag); ok {
				offer = cobra.FixedCompletions(w.Words(), cobra.ShellCompDirectiveNoFileComp)
			} else if pick, ok := names[f.Name]; ok && strings.HasPrefix(f.Value.Type(), "string") {
				offer = a.offer(pick)
			} else {
				return
			}
			_ = c.RegisterFlagCompletionFunc(f.Name, offer) // fails only for an unknown flag
		}
		c.Flags().VisitAll(flag)
		c.PersistentFlags().VisitAll(flag)
		for _, inner := range c.Commands() {
			walk(inner)
		}
	}
	walk(root)
}

// offer suggests names from the inventory that are not on the command line yet.
func (a *app) offer(names pick) cobra.CompletionFunc {
	return func(c *cobra.Command, given []string, prefix string) ([]string, cobra.ShellCompDirective) {
		cluster, _ := a.options.LoadPart(a.paths()...) // accepts an incomplete inventory
		if cluster == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		var all []string
		for _, name := range names(cluster) {
			if strings.HasPrefix(name, prefix) && !slices.Contains(given, name) {
				all = append(all, name)
			}
		}
		return all, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeHelp completes the arguments of `drover help`: pages of the embedded manual, and commands.
func completeHelp(c *cobra.Command, given []string, prefix string) ([]string, cobra.ShellCompDirective) {
	root := c.Root()
	var all []guide.Topic
	if len(given) == 0 {
		all = topics(root)
	}
	if parent, rest, err := root.Find(given); err == nil && len(rest) == 0 {
		for _, inner := range parent.Commands() {
			same := func(t guide.Topic) bool { return t.Name == inner.Name() }
			if inner.IsAvailableCommand() && !slices.ContainsFunc(all, same) {
				all = append(all, guide.Topic{Name: inner.Name(), Title: inner.Short})
			}
		}
	}
	var out []string
	for _, t := range all {
		if strings.HasPrefix(t.Name, prefix) {
			out = append(out, cobra.CompletionWithDesc(t.Name, t.Title))
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

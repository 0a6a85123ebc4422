package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/guide"
)

// flagsWidth is the column at which the list of flags is wrapped.
const flagsWidth = 100

// section is a titled, ordered group of commands in `drover --help`.
type section struct {
	title    string
	commands []string
}

// sections returns the sections in the order of typical use. Unlisted commands go into the last
// one.
func sections() []section {
	return []section{
		{"Make a cluster, or change it, in this order:", []string{
			"inventory", "validate", "artifacts", "preflight", "plan", "apply", "kubeconfig",
		}},
		{"Look at a cluster:", []string{"status", "check", "certs", "capacity", "bgp", "bigip", "facts", "history", "support"}},
		{"Change its hosts:", []string{"node", "upgrade", "reset"}},
		{"Back up and recover:", []string{"backup", "etcd", "lock"}},
		{"Other commands:", []string{"help", "completion", "version"}},
	}
}

// arrange makes `drover --help` list the commands in sections.
func arrange(root *cobra.Command) {
	all := sections()
	for _, c := range root.Commands() { // sorted by name
		known := slices.ContainsFunc(all, func(s section) bool { return slices.Contains(s.commands, c.Name()) })
		if last := &all[len(all)-1]; !known && c.IsAvailableCommand() {
			last.commands = append(last.commands, c.Name())
		}
	}
	usual := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		if c != root { // subcommands inherit this function
			return usual(c)
		}
		c.Print(overview(root, all))
		return nil
	})
}

// overview returns the usage part of `drover --help`.
func overview(root *cobra.Command, all []section) string {
	var b strings.Builder
	b.WriteString("Usage:\n  drover COMMAND [flags]\n")
	for _, s := range all {
		fmt.Fprintf(&b, "\n%s\n", s.title)
		for _, name := range s.commands {
			if c, _, err := root.Find([]string{name}); err == nil && c != root {
				fmt.Fprintf(&b, "  %-*s %s\n", c.NamePadding(), name, c.Short)
			}
		}
	}
	fmt.Fprintf(&b, "\nFlags of all commands:\n%s", root.LocalFlags().FlagUsagesWrapped(flagsWidth))
	var topicNames []string
	for _, t := range topics(root) {
		topicNames = append(topicNames, t.Name)
	}
	b.WriteString("\n" + guide.Text("`drover COMMAND --help` says what a command does.\n\n"+
		"`drover help TOPIC` shows a page of the guide, `drover help start` the first one. Topics: "+
		strings.Join(topicNames, ", "), pageWidth))
	return b.String()
}

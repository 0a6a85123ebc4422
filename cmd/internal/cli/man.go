package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// manCommand is a hidden command that writes manual pages for packaging.
func manCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "Write a manual page of each command into a directory",
		Args:   args(cobra.ExactArgs(1)),
		Hidden: true,
		RunE: func(c *cobra.Command, given []string) error {
			root := c.Root()
			root.DisableAutoGenTag = true
			keepLayout(root)
			return doc.GenManTreeFromOpts(root, doc.GenManTreeOptions{
				Path: given[0], CommandSeparator: "-",
				// The pages' date is $SOURCE_DATE_EPOCH, else today.
				Header: &doc.GenManHeader{Section: "1", Source: "drover " + ownVersion(), Manual: "drover"},
			})
		},
	}
}

// keepLayout indents the tables and examples of help texts as Markdown code blocks, because cobra
// generates manual pages from Markdown.
func keepLayout(c *cobra.Command) {
	c.Long = strings.ReplaceAll(c.Long, "\n  ", "\n      ")
	for _, inner := range c.Commands() {
		keepLayout(inner)
	}
}

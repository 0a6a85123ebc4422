package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/guide"
	"github.com/droverctl/drover/cmd/internal/view"
)

// pageWidth is the column at which pages of the guide, drover's embedded manual, are wrapped. Code is not wrapped.
const pageWidth = 80

// helpCommand returns `drover help`, which shows a page of the embedded manual (package guide) or the help text
// of a command.
func helpCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "help [TOPIC|COMMAND…]",
		Short: "Show a page of the guide, or what a command does",
		Long: `help shows a page of the guide. Without a topic it lists the pages. The name of a
command shows what "drover COMMAND --help" does; where a page has the same name, the
page is shown.`,
		Example: "  drover help\n  drover help start\n  drover help node add",
		Args: func(c *cobra.Command, given []string) error {
			_, _, err := subject(c.Root(), given)
			return err
		},
		ValidArgsFunction: completeHelp,
		RunE: func(c *cobra.Command, given []string) error {
			page, command, err := subject(c.Root(), given)
			switch {
			case err != nil:
				return err
			case page != "":
				text := pageText(c.Root(), page)
				if !view.NewScreen(a.streams.Out, os.Getenv).Colors() {
					text = ansi.Strip(text)
				}
				return a.view.Line(text)
			case command != nil:
				command.InitDefaultHelpFlag()
				return command.Help()
			}
			return a.view.Line(topicList(c.Root()))
		},
	}
}

// subject resolves the arguments of help to a page or a command. Without arguments it returns
// neither.
func subject(root *cobra.Command, given []string) (page string, command *cobra.Command, err error) {
	if len(given) == 0 {
		return "", nil, nil
	}
	if _, ok := guide.Source(given[0]); ok && len(given) == 1 {
		return given[0], nil, nil
	}
	command, rest, err := root.Find(given)
	if err == nil && len(rest) == 0 {
		return "", command, nil
	}
	if err != nil {
		return "", nil, usageError("there is no help topic %q: %s`drover help` lists them", given[0], suggestion(given[0], topicNames(root)))
	}
	return "", nil, usageError("%s has no command %q: %ssee `%s --help`", command.CommandPath(), rest[0],
		suggestion(rest[0], names(command.Commands())), command.CommandPath())
}

// suggestion returns "did you mean …?" if word is close to a known one, or "".
func suggestion(word string, known []string) string {
	// Build a dummy command tree, to use cobra's search for similar names.
	all := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, name := range known {
		all.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	}
	near := slices.Sorted(slices.Values(all.SuggestionsFor(word)))
	near = slices.Compact(near)
	if len(near) == 0 {
		return ""
	}
	return fmt.Sprintf("did you mean %s? ", strings.Join(near, " or "))
}

// names returns the names of the commands that are not hidden.
func names(commands []*cobra.Command) []string {
	var all []string
	for _, c := range commands {
		if !c.Hidden {
			all = append(all, c.Name())
		}
	}
	return all
}

// topicNames returns all valid first arguments of help.
func topicNames(root *cobra.Command) []string {
	var all []string
	for _, t := range topics(root) {
		all = append(all, t.Name)
	}
	return append(all, names(root.Commands())...)
}

// topics returns the pages of the guide and cobra's additional help topics.
func topics(root *cobra.Command) []guide.Topic {
	all := guide.Topics()
	for _, c := range root.Commands() {
		if c.IsAdditionalHelpTopicCommand() {
			all = append(all, guide.Topic{Name: c.Name(), Title: c.Short})
		}
	}
	return all
}

func topicList(root *cobra.Command) string {
	all := topics(root)
	width := 0
	for _, t := range all {
		width = max(width, len(t.Name))
	}
	var b strings.Builder
	b.WriteString("`drover help TOPIC` shows a page of the guide:\n\n")
	for _, t := range all {
		fmt.Fprintf(&b, "  %-*s  %s\n", width, t.Name, t.Title)
	}
	b.WriteString("\n`drover --help` lists the commands, `drover COMMAND --help` says what one does.")
	return b.String()
}

// pageText renders a page of the guide. If a command has the same name, it adds a pointer to that command's --help.
func pageText(root *cobra.Command, page string) string {
	source, _ := guide.Source(page)
	text := strings.TrimSuffix(guide.Text(source, pageWidth), "\n")
	if c, _, err := root.Find([]string{page}); err == nil && c != root {
		text += fmt.Sprintf("\n\n`%s --help` lists the flags of the command.", c.CommandPath())
	}
	return text
}

package bgp

import (
	"context"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Enter gives lines, such as those of Paste, to imish in route domain 0. It fails if imish refuses one, which it may do
// with exit code 0. The error does not have the secrets, and nor do the arguments of the command.
func Enter(ctx context.Context, shell host.Writer, lines []string, secrets ...string) error {
	res, err := shell.Run(ctx, host.Cmd{Argv: []string{"imish", "-r", "0"}, Stdin: strings.NewReader(strings.Join(lines, "\n") + "\n"), Hide: secrets})
	var refusals []string
	for line := range strings.Lines(string(res.Stdout)) {
		if strings.HasPrefix(line, "%") {
			for _, secret := range secrets {
				if secret != "" {
					line = strings.ReplaceAll(line, secret, "***")
				}
			}
			refusals = append(refusals, strings.TrimSpace(line))
		}
	}
	if err == nil && len(refusals) > 0 {
		return fmt.Errorf("%s: imish refuses a line: %s", shell.Name(), strings.Join(refusals, "; "))
	}
	return err
}

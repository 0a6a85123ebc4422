package diagnostics

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Rule is a rule of a host's nftables that drops or rejects connections.
type Rule struct {
	Chain  string // with its family and table, as in "inet filter output"
	Text   string // as in "tcp dport 6443 drop"
	Handle string // the number by which nft identifies the rule, for example to delete it
}

//go:embed firewall.sh
var firewallScript host.Code

// OutgoingRules lists the nftables rules that block all of a host's outgoing connections to a TCP port, to explain
// a failed connection. Rules for some addresses only and chain policies are omitted, because they may be intended.
// It takes one SSH round trip, and returns nil if the command cannot be run.
func OutgoingRules(ctx context.Context, h host.Reader, port int) []Rule {
	ctx, cancel := wait.WithTimeout(ctx, Limit)
	defer cancel()
	res, err := h.Probe(ctx, host.Script{Text: host.Header("evidence") + firewallScript}.Cmd())
	if err != nil {
		return nil
	}
	return outgoingRules(string(res.Stdout), port)
}

// outgoingRules parses the output of `nft -a list ruleset`.
func outgoingRules(ruleset string, port int) []Rule {
	blocks := regexp.MustCompile(fmt.Sprintf(
		`^(tcp dport (?:%[1]d|\{ (?:\d+, )*%[1]d(?:, \d+)* \})(?: counter packets \d+ bytes \d+)? (?:drop|reject)) # handle (\d+)$`, port))
	var out []Rule
	var table, chain string
	outgoing := false
	for line := range strings.Lines(ruleset) {
		line = strings.TrimSpace(line)
		words := strings.Fields(line)
		switch {
		case len(words) > 3 && words[0] == "table":
			table = words[1] + " " + words[2]
		case len(words) > 2 && words[0] == "chain":
			chain, outgoing = words[1], false
		case strings.HasPrefix(line, "type filter hook output "):
			outgoing = true
		default:
			if m := blocks.FindStringSubmatch(line); m != nil && outgoing {
				out = append(out, Rule{table + " " + chain, m[1], m[2]})
			}
		}
	}
	return out
}

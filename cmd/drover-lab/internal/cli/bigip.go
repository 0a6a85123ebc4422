package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip"
	"github.com/droverctl/drover/cmd/drover-lab/internal/lab"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// This file implements `drover-lab bigip`, which shows and disturbs the load balancing of a lab's BIG-IP.

// reboot is the action that is a power cycle, not a command to the BIG-IP.
const reboot bigip.Verb = "reboot"

func (a *app) bigip() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "bigip NAME [ACTION]",
		Short: "Show a BIG-IP's virtual servers, or disturb it",
		Long: `bigip shows or disturbs the load balancing of a BIG-IP. Its management API is at
https://PEER_ADDRESS, for the user of the inventory's services block and for
"admin" with the password "` + bigip.AdminPassword + `". ACTION is one of:

  show                virtual servers, members and connections (the default)
  config              all objects, one a line
  writes              the writes that the API has taken
  restart [DURATION]  restart the daemons of the API, which takes 10s: tokens
                      are lost, and objects are "not found" for a while
  api away            the API closes connections without an answer
  api busy            it answers 503, as during a long save
  api loading         it answers that objects are not found, and is not ready
  api running         it works again
  slow DURATION       each write takes that long, two at a time
  by-path             it takes a profile without a name, as earlier drovers
                      send it. A real one probably does not
  by-name             it refuses that again
  expire-tokens       end the lifetime of all tokens
  reboot              switch it off and on: what was not saved is lost
  failover            make the other unit of its pair active

Only reboot and failover touch the traffic: they end open connections.`,
		Example: "  drover-lab bigip f5-a\n  drover-lab bigip f5-a restart 30s\n  drover-lab bigip f5-a api away",
		Args:    args(cobra.RangeArgs(1, 3)),
		RunE: func(c *cobra.Command, given []string) error {
			if output != "table" && output != "json" {
				return usageError{fmt.Errorf("-o %s: want table or json", output)}
			}
			command, ok := parseAction(given[1:])
			if !ok {
				return usageError{fmt.Errorf("there is no action %q: see `%s --help`", strings.Join(given[1:], " "), c.CommandPath())}
			}
			command.Unit = given[0]
			if command.Verb == reboot {
				return a.reboot(c.Context(), command.Unit)
			}
			r, err := a.labs().BigIP(c.Context(), a.lab, command)
			switch {
			case err != nil:
			case command.Verb != bigip.Show:
				_, err = io.WriteString(a.streams.Out, r.Text)
			case output == "json":
				e := json.NewEncoder(a.streams.Out)
				e.SetIndent("", "  ")
				err = e.Encode(r.Status)
			default:
				err = showBigIP(a.streams.Out, r.Status)
			}
			return err
		},
	}
	c.Flags().StringVarP(&output, "output", "o", "table", "table or json, for show")
	return c
}

// parseAction parses the arguments behind a BIG-IP's name.
func parseAction(words []string) (c bigip.Command, ok bool) {
	if len(words) == 0 {
		return bigip.Command{Verb: bigip.Show}, true
	}
	c.Verb = bigip.Verb(words[0])
	switch {
	case c.Verb == bigip.API && len(words) == 2:
		c.Phase = bigiptest.Phase(words[1])
		return c, slices.Contains([]bigiptest.Phase{bigiptest.Away, bigiptest.Busy, bigiptest.Loading, bigiptest.Running}, c.Phase)
	case (c.Verb == bigip.Restart || c.Verb == bigip.Slow) && len(words) == 2:
		d, err := time.ParseDuration(words[1])
		c.Duration = d
		return c, err == nil && d >= 0
	case c.Verb == bigip.Restart:
		c.Duration = 10 * time.Second
		return c, true
	}
	return c, len(words) == 1 && slices.Contains([]bigip.Verb{bigip.Show, bigip.Config, bigip.Writes, bigip.ByPath, bigip.ByName, bigip.ExpireTokens, bigip.Failover, reboot}, c.Verb)
}

func (a *app) reboot(ctx context.Context, name string) error {
	labs := a.labs()
	if _, err := labs.BigIP(ctx, a.lab, bigip.Command{Verb: bigip.Show, Unit: name}); err != nil { // it has to be a BIG-IP
		return err
	}
	if err := labs.Power(ctx, a.lab, lab.PowerOff, []string{name}); err != nil {
		return err
	}
	return labs.Power(ctx, a.lab, lab.PowerOn, []string{name})
}

func showBigIP(out io.Writer, s bigip.Status) error {
	fmt.Fprintf(out, "%s at %s is %s", s.Name, s.URL, s.State)
	if s.Peer != "" {
		fmt.Fprintf(out, ", in a pair with %s", s.Peer)
	}
	fmt.Fprintf(out, "; requests: %d, writes: %d\n", s.Requests, s.Writes)
	for _, p := range s.Problems {
		fmt.Fprintf(out, "not carried: %s\n", p)
	}
	if len(s.Virtuals) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "\nVIRTUAL SERVER\tADDRESS\tSTATE\tCONNECTIONS\tTOTAL")
	for _, v := range s.Virtuals {
		state := "enabled"
		if !v.Enabled {
			state = "disabled"
		}
		fmt.Fprintf(w, "%s\t%s/%s\t%s\t%d\t%d\n", v.Name, v.Destination, v.Protocol, state, v.Connections, v.Total)
		for _, m := range v.Members {
			fmt.Fprintf(w, "  member\t%s\t%s\t%d\t%d\n", m.Address, m.State, m.Connections, m.Total)
		}
	}
	return w.Flush()
}

// accounts returns what an F5 team would have prepared for the inventory's services blocks. If a block's urls name
// another BIG-IP without such a block, by its peer address, the two are a pair.
func accounts(c *inventory.Cluster) []bigip.Account {
	var all []bigip.Account
	for _, f5 := range c.ServingBigIPs() {
		s := f5.Services
		a := bigip.Account{Units: []string{f5.Name}, Partition: s.Partition, User: s.User, Password: s.Password.Reveal()}
		for _, r := range s.Addresses {
			a.Networks = append(a.Networks, networksOf(r)...)
		}
		for _, peer := range c.BigIPs {
			named := slices.ContainsFunc(s.URLs, func(text string) bool {
				u, err := url.Parse(text)
				return err == nil && u.Host == peer.PeerAddress.String()
			})
			if named && peer.Services == nil {
				a.Units = []string{f5.Name, peer.Name}
			}
		}
		all = append(all, a)
	}
	return all
}

// networksOf returns the fewest networks that make up a range.
func networksOf(r inventory.AddressRange) (all []netip.Prefix) {
	for a := r.First; r.Contains(a); {
		p := netip.PrefixFrom(a, a.BitLen())
		for wider := netip.PrefixFrom(a, p.Bits()-1); wider.Masked().Addr() == a && !wider.Contains(r.Last.Next()); wider = netip.PrefixFrom(a, p.Bits()-1) {
			p = wider
		}
		for all = append(all, p); p.Contains(a); {
			a = a.Next()
		}
	}
	return all
}

package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
)

// The functions in this file find out whether a BGP session is down because its TCP connection gets no
// answer.

const (
	// unansweredFor is how long a session must be in the BGP state Connect before that is reported. BIRD,
	// Calico's BGP daemon, stays in that state until its TCP SYN is answered.
	unansweredFor = 10 * time.Second
	// blockedFor is how long the connections of all checked hosts must go unanswered before drover tests the
	// opposite direction and possibly stops waiting.
	blockedFor = 20 * time.Second
	// askAgain is how often the state of the sessions is read on the hosts.
	askAgain = 5 * time.Second
)

// signed reports whether the BGP sessions with a BIG-IP have a TCP MD5 password: one from the inventory, or one
// that only the cluster has and that drover keeps (Kept.Passwords).
func (b *builder) signed(f5 inventory.BigIP) bool {
	return f5.Password.IsSet() || slices.Contains(b.Kept.Passwords, f5.Name)
}

// unanswered returns the message for a BIG-IP that does not answer a host's connections.
func unanswered(host string, f5 inventory.BigIP, signed bool) string {
	text := fmt.Sprintf("%s cannot open TCP %d of %s (%s): there is no answer, so a firewall, or the port lockdown of that self IP, drops it",
		host, bgp.Port, f5.Name, f5.PeerAddress)
	if f5.Manage == inventory.ManageManual {
		text += ", or BGP is not configured there yet"
	}
	if signed {
		text += ", or the BGP passwords differ"
	}
	return text
}

// unansweredPeers lists the peers that do not answer hosts whose calico-node is not ready. calico-node
// is not ready while one of its BGP sessions is down.
func (b *builder) unansweredPeers(ctx context.Context, w resource.Env) string {
	api, err := w.Cluster.API(ctx)
	if err != nil {
		return ""
	}
	pods, _ := api.UnreadyPods(ctx, "", CalicoNode()) // on error, use the partial result
	var out []string
	for _, p := range pods[:min(len(pods), maxExplained)] {
		out = append(out, b.peersWithoutAnswer(ctx, w, p.Node)...)
	}
	return strings.Join(out, "\n")
}

// peersWithoutAnswer returns a message for each host or BIG-IP that does not answer the BGP connections of the
// named host.
func (b *builder) peersWithoutAnswer(ctx context.Context, w resource.Env, name string) (out []string) {
	shell, err := w.Host(name)
	if err != nil {
		return nil
	}
	text, err := probe.BIRD(ctx, shell)
	if err != nil {
		return nil
	}
	sessions, _ := bgp.ParseBIRD(text)
	for _, s := range sessions {
		if s.State != bgp.Connect {
			continue
		}
		if h, named := b.Cluster.HostAt(s.Peer); named {
			out = append(out, fmt.Sprintf("%s cannot open TCP %d of %s (%s): there is no answer, so a firewall drops it",
				name, bgp.Port, h.Name, h.Address))
		}
		for _, f5 := range b.Cluster.BigIPs {
			if f5.PeerAddress == s.Peer {
				out = append(out, unanswered(name, f5, b.signed(f5)))
			}
		}
	}
	return out
}

// blockage finds out whether sessions with a BIG-IP are down because the network drops their packets.
type blockage struct {
	c      *inventory.Cluster
	f5     inventory.BigIP
	signed bool      // the sessions have a BGP password
	since  time.Time // when a session was first seen down
	asked  time.Time // when BIRD was last queried on the affected hosts
	from   time.Time // start of the period in which no queried host got an answer
	words  []string  // one diagnostic message per queried host
}

// explain turns the BGP problems in found into an error, and adds what the affected hosts report. If TCP
// connections go unanswered in both directions, the error is a wait.Permanent, which ends the polling.
func (p *blockage) explain(ctx context.Context, w resource.Env, found []bgp.Finding) error {
	var down []inventory.Host
	for _, f := range found {
		if h, named := p.c.Host(f.Host); named && f.Kind == bgp.SessionDown {
			down = append(down, h)
		}
	}
	now := time.Now()
	switch {
	case len(down) == 0:
		*p = blockage{c: p.c, f5: p.f5, signed: p.signed}
	case p.since.IsZero():
		p.since = now
	}
	if len(down) == 0 || now.Sub(p.since) < unansweredFor {
		return findingsError(found)
	}
	down = down[:min(len(down), maxExplained)]
	if now.Sub(p.asked) >= askAgain {
		p.asked = now
		p.ask(ctx, w, down)
	}
	if len(p.words) == 0 {
		return findingsError(found)
	}
	err := errors.New(strings.Join(slices.Concat(p.words, findingTexts(found)), "; "))
	if !p.from.IsZero() && now.Sub(p.from) >= wait.Stretch(ctx, blockedFor) {
		p.from = now // if the test is inconclusive, it is repeated later
		if p.bothWays(ctx, w, down) {
			return wait.Permanent(err)
		}
	}
	return err
}

// ask queries BIRD on the hosts in down for their session with the BIG-IP, and updates p.words and p.from.
func (p *blockage) ask(ctx context.Context, w resource.Env, down []inventory.Host) {
	p.words = nil
	silent := 0
	for _, h := range down {
		shell, err := w.Host(h.Name)
		if err != nil {
			continue
		}
		switch state, err := established(ctx, shell, p.f5); {
		case strings.HasPrefix(state, string(bgp.Connect)):
			silent++
			p.words = append(p.words, unanswered(h.Name, p.f5, p.signed))
		case err != nil:
			p.words = append(p.words, fmt.Sprintf("%s says: %s", h.Name, strings.TrimPrefix(err.Error(), h.Name+": ")))
		}
	}
	switch {
	case silent < len(down):
		p.from = time.Time{}
	case p.from.IsZero():
		p.from = time.Now()
	}
}

// bothWays reports whether connections from the BIG-IP to the hosts go unanswered too. A session needs only one
// working direction.
//
// It returns false if the test is inconclusive. That is the case with a BGP password, because hosts then ignore
// unsigned connections. It is also the case if the BIG-IP's shell cannot reach healthy hosts either, for example
// because its self IPs are in another route domain.
func (p *blockage) bothWays(ctx context.Context, w resource.Env, down []inventory.Host) bool {
	shell, err := w.Host(p.f5.Name)
	dialer, able := shell.(connectivity.Host)
	if err != nil || !able || p.signed {
		return false
	}
	silent := func(h inventory.Host) (bool, error) {
		return connectivity.Silent(ctx, dialer.DialContext, netip.AddrPortFrom(h.Address, bgp.Port))
	}
	others := slices.DeleteFunc(p.c.Hosts(), func(h inventory.Host) bool {
		return slices.ContainsFunc(down, func(d inventory.Host) bool { return d.Name == h.Name })
	})
	if !slices.ContainsFunc(others[:min(len(others), maxExplained)], func(h inventory.Host) bool {
		silent, err := silent(h)
		return err == nil && !silent
	}) {
		return false
	}
	return !slices.ContainsFunc(down, func(h inventory.Host) bool {
		silent, err := silent(h)
		return err != nil || !silent
	})
}

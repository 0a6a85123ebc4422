package fleettest

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// BigIP is a simulated F5 BIG-IP: a routing shell (imish) that stores its configuration and derives BGP sessions
// and routes from it. Snapshots taken with Fleet.Save do not include it.
type BigIP struct {
	Name, Address string
	Machine       *hosttest.Host
	Server        *hosttest.Server

	fleet    *Fleet
	services *Services // nil without a services block
}

// runningConfig is the file that holds a BIG-IP's configuration, a line for each statement.
const runningConfig = "/config/zebos"

// AddBigIP adds a BIG-IP without a BGP configuration to the inventory.
func (f *Fleet) AddBigIP(name, address string) *BigIP {
	f.tb.Helper()
	b := &BigIP{Name: name, Address: address, Machine: hosttest.New(f.tb, name), fleet: f}
	b.Machine.Handle("imish", b.imish)
	b.Machine.HandleScript("# drover connect", b.connect)
	b.Server = hosttest.Serve(f.tb, b.Machine, hosttest.Config{Keys: []ssh.PublicKey{f.key}, Latency: f.conf.Latency, Tunnel: f.tunnel})
	f.BigIPs = append(f.BigIPs, b)
	f.know(b.Server)
	f.save()
	return b
}

// hcl returns the BIG-IP's block of the inventory.
func (b *BigIP) hcl() string {
	return fmt.Sprintf(`bigip %q {
  peer_address = %q
  manage       = "ssh"
  no_password  = true
  ssh { port = %d }
%s}
`, b.Name, b.Address, b.Server.Port, b.services.hcl())
}

// Config returns the statements of the running configuration.
func (b *BigIP) Config() []string { return statements(b.Machine.State()) }

// statements returns the lines of the running configuration in s.
func statements(s hosttest.State) []string {
	return strings.FieldsFunc(s.Files[runningConfig].Content, func(r rune) bool { return r == '\n' })
}

// imish simulates the BIG-IP's routing shell. It answers the show command given with -e, or applies
// configuration statements from stdin.
func (b *BigIP) imish(s *hosttest.State, c hosttest.Call) host.Result {
	config := statements(*s)
	if len(c.Argv) == 3 { // no -e: stdin has configuration statements
		text := strings.Join(enter(config, string(c.Stdin)), "\n")
		if err := s.Put(runningConfig, text, 0o600, "root:root"); err != nil {
			return host.Result{Exit: 1, Stderr: []byte(err.Error())}
		}
		return host.Result{}
	}
	switch c.Argv[len(c.Argv)-1] {
	case "show running-config":
		return host.Result{Stdout: []byte(strings.Join(config, "\n") + "\n!\nend\n")}
	case "show ip bgp neighbors":
		return host.Result{Stdout: []byte(b.neighbors(config))}
	case "show ip route bgp":
		return host.Result{Stdout: []byte(b.routes(config))}
	}
	return notSimulated(c)
}

// connect simulates connections to a service address. One fails for each node that has lost kube-proxy's rules.
func (b *BigIP) connect(*hosttest.State, hosttest.Call) host.Result {
	const tries = 16
	failed := 0
	for _, h := range b.fleet.Hosts {
		if h.Firewall.NoProxyRules.Load() {
			failed = min(failed+1, tries)
		}
	}
	return host.Result{Stdout: []byte(strings.Repeat("124\n", failed) + strings.Repeat("0\n", tries-failed))}
}

// enter returns config with the entered statements applied. The statements of the BGP process are
// indented and come last.
func enter(config []string, entered string) []string {
	inside := "" // the indentation: one space within "router bgp"
	for line := range strings.Lines(entered) {
		words := strings.Fields(line)
		line = inside + strings.Join(words, " ")
		switch {
		case len(words) == 0 || slices.Contains([]string{"enable", "configure", "write"}, words[0]):
		case words[0] == "exit" || words[0] == "end":
			inside = ""
		case words[0] == "no":
			config = slices.DeleteFunc(config, func(have string) bool { return undone(strings.Fields(have), words[1:]) })
		case words[0] == "router":
			inside = " "
			if !slices.Contains(config, line) {
				config = append(config, line)
			}
		default:
			config = slices.DeleteFunc(config, func(have string) bool { return sameSetting(strings.Fields(have), words) })
			at := len(config)
			if inside == "" {
				at = 0
			}
			config = slices.Insert(config, at, line)
		}
	}
	return config
}

// undone reports whether the command "no …" removes the statement have. Removing a neighbor or a
// peer-group also removes its settings and members.
func undone(have, no []string) bool {
	if no[0] == "neighbor" && len(no) > 2 && no[2] == "peer-group" {
		return have[0] == "neighbor" && (have[1] == no[1] || len(have) == 4 && have[2] == "peer-group" && have[3] == no[1])
	}
	return len(have) >= len(no) && slices.Equal(have[:len(no)], no)
}

// sameSetting reports whether the newly entered statement now replaces the existing statement have.
func sameSetting(have, now []string) bool {
	if now[0] == "neighbor" {
		return len(have) > 2 && slices.Equal(have[:3], now[:3])
	}
	return slices.Equal(have, now)
}

// peers returns the hosts that are configured as neighbors, and which of their sessions are up.
func (b *BigIP) peers(config []string) (all []*Host, up map[*Host]bool) {
	up = map[*Host]bool{}
	for _, h := range b.fleet.Machines() {
		if slices.ContainsFunc(config, func(line string) bool { return strings.HasPrefix(line, " neighbor "+h.Address+" peer-group ") }) {
			all, up[h] = append(all, h), h.joined.Load()
		}
	}
	return all, up
}

// neighbors prints the output of "show ip bgp neighbors". A session is established if its host has joined the
// cluster.
func (b *BigIP) neighbors(config []string) string {
	var out strings.Builder
	all, up := b.peers(config)
	for _, h := range all {
		state := "Active"
		if up[h] {
			state = "Established, up for 00:01:00"
		}
		fmt.Fprintf(&out, "BGP neighbor is %s, remote AS 64512, local AS 64512, internal link\n", h.Address)
		fmt.Fprintf(&out, " Member of peer-group fleet for session parameters\n  BGP state = %s\n  %d accepted prefixes\n\n", state, 1+h.LocalServices.Load())
	}
	return out.String()
}

// routes prints the routes to the pod blocks of all hosts with a session, and the service route via
// each node that is not excluded from load balancing.
func (b *BigIP) routes(config []string) string {
	var out, services strings.Builder
	_, up := b.peers(config)
	kept := b.fleet.Nodes() // by node name: whether it is "cordoned" or "excluded"
	for i, h := range b.fleet.Hosts {
		if !up[h] {
			continue
		}
		fmt.Fprintf(&out, "B       %s [200/0] via %s, internal, 00:01:00\n", blockOf(i), h.Address)
		if !h.Master && !strings.Contains(kept[h.Name], "excluded") {
			prefix := "                     "
			if services.Len() == 0 {
				prefix = "B       10.101.0.0/16"
			}
			fmt.Fprintf(&services, "%s [200/0] via %s, internal, 00:01:00\n", prefix, h.Address)
		}
	}
	return out.String() + services.String()
}

// bird simulates querying BIRD, Calico's BGP daemon, on a host. It lists established sessions with all other
// joined hosts and with the BIG-IPs.
func (h *Host) bird(*hosttest.State, hosttest.Call) host.Result {
	if !h.joined.Load() {
		return host.Result{Exit: 1, Stderr: []byte("no BIRD of Calico's runs\n")}
	}
	out := "BIRD 1.6.8 ready.\nname     proto    table    state  since       info\n"
	session := func(kind, address string) {
		out += fmt.Sprintf("%s_%s BGP      master   up     16:59:04    Established   \n", kind, strings.ReplaceAll(address, ".", "_"))
	}
	for _, other := range h.fleet.Hosts {
		if other != h && other.joined.Load() {
			session("Mesh", other.Address)
		}
	}
	for _, b := range h.fleet.BigIPs {
		session("Global", b.Address)
	}
	return host.Result{Stdout: []byte(out)}
}

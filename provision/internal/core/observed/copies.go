package observed

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file tells a copy of a member from the member itself. Nothing on a disk can: a copy has the membership file,
// the keys and often the machine-id. So the original is the machine that has the member's address, and a machine that
// claims to be the member without that address is a copy while the original answers. Only a host with another name or
// address than it joined with costs further commands.

// Copy describes a machine that has the disk of a member.
type Copy struct {
	Of string     // the member's name
	At netip.Addr // the member's address, which the copy does not have
	// Sure means that the original was seen there. Otherwise the machine may be the member itself, which has moved.
	Sure bool
	// SameID means that the copy has the original's machine-id.
	SameID bool

	epoch uint64 // of the fleet lock, on the copy
}

// suspect is a host whose machine may be a copy.
type suspect struct {
	inventory.Host
	note  membership.Note
	homes []netip.Addr // where the original may be, the most likely first; some may be invalid
}

// copiesUnderOtherNames leaves out the copies that the inventory has under another name than the original's. It needs no
// cluster, so it comes before the cluster is identified.
func (c *collector) copiesUnderOtherNames(ctx context.Context) {
	var all []suspect
	for _, h := range c.want.Hosts {
		snap := c.Probes[h.Name]
		if match, note := (identity.Expected{Cluster: c.Cluster.Name, Name: h.Name}).Compare(snap); match == identity.OtherHost {
			listed, _ := c.Cluster.Host(note.Host)
			all = append(all, suspect{h, note, []netip.Addr{listed.Address, snap.Address}})
		}
	}
	c.leaveOutCopies(ctx, all)
}

// copiesUnderSameNames leaves out the copies to which the inventory gives the original's name. It reports whether there
// were any.
func (c *collector) copiesUnderSameNames(ctx context.Context) bool {
	known := make(map[string]netip.Addr, len(c.API.Nodes))
	for _, n := range c.API.Nodes {
		known[n.Name] = n.Address
	}
	var all []suspect
	for _, h := range c.want.Hosts {
		snap := c.Probes[h.Name]
		if cmp.Or(known[h.Name], h.Address) == h.Address && cmp.Or(snap.Address, h.Address) == h.Address {
			continue
		}
		if match, note := (identity.Expected{Cluster: c.Cluster.Name, Name: h.Name}).Compare(snap); match == identity.Same {
			note.Host = h.Name // older notes have no name
			all = append(all, suspect{h, note, []netip.Addr{known[h.Name], snap.Address}})
		}
	}
	return c.leaveOutCopies(ctx, all)
}

// leaveOutCopies examines the suspects, and moves the copies among them from Probes to Unreachable, so that nothing
// is concluded from their keys, locks and data. It reports whether there were any.
func (c *collector) leaveOutCopies(ctx context.Context, all []suspect) (found bool) {
	if len(all) == 0 || identity.TwoClusters(c.Cluster, c.Probes) { // whose copy it is would not be known
		return false
	}
	verdicts := make([]*LeftOutError, len(all))
	c.Fleet.Each(make([]string, len(all)), func(i int, _ string) error {
		verdicts[i] = c.examine(ctx, all[i])
		return nil
	})
	for _, e := range verdicts {
		if e == nil {
			continue
		}
		found, c.Unreachable[e.Host] = true, e
		e.Copy.epoch = epochOf(c.Probes[e.Host])
		delete(c.Probes, e.Host)
		if !c.want.Wipes(e.Host) {
			c.Fleet.Disconnect(e.Host)
		}
		if isMaster(c.Cluster, e.Host) { // the credentials may have come from it
			c.firstKeys = nil
		}
	}
	return found
}

// examine looks for the original of a suspect. It returns nil if the suspect is the member itself.
func (c *collector) examine(ctx context.Context, s suspect) (doubt *LeftOutError) {
	here := c.Probes[s.Name]
	for _, at := range slices.Compact(s.homes) {
		if !at.IsValid() || at == s.Address {
			continue
		}
		own, err := hasAddress(ctx, c.Fleet.Reader(s.Name), at)
		if err != nil {
			return s.doubt(at, err.Error())
		}
		if own { // one machine with two addresses
			return nil
		}
		there, err := c.lookAt(ctx, s, at)
		match, _ := identity.Expected{Cluster: s.note.Cluster, UID: s.note.UID, Name: s.note.Host}.Compare(there)
		switch {
		case err == nil && match == identity.Same && cmp.Or(there.Address, here.Address, at) == at: // and is no copy itself
			return s.copied(at, there.MachineID == here.MachineID)
		case err == nil || doubt != nil:
		case s.Name != s.note.Host && here.Address == s.Address: // the inventory has mixed up two names
		case s.Name != s.note.Host:
			doubt = s.doubt(at, "drover cannot log in there")
		default: // an address that a machine has left does not answer either
			if sign := c.signOfLife(ctx, s, at); sign != "" {
				doubt = s.doubt(at, "drover cannot log in there, and "+sign)
			}
		}
	}
	return doubt
}

func (s suspect) copied(at netip.Addr, sameID bool) *LeftOutError {
	e := &LeftOutError{
		Host: s.Name, Copy: &Copy{Of: s.note.Host, At: at, Sure: true, SameID: sameID},
		Why: fmt.Sprintf("the machine at %s is a copy of %s, which answers at %s", s.Address, s.note.Host, at),
		Fix: fmt.Sprintf("`drover reset %s` wipes the copy, and leaves %s and its Node alone", s.Name, s.note.Host),
	}
	if s.Name == s.note.Host {
		e.Fix = fmt.Sprintf("set its address back to %s; to wipe the copy or have it join, give that a block with a name of its own", at)
	}
	return e
}

func (s suspect) doubt(at netip.Addr, why string) *LeftOutError {
	e := &LeftOutError{
		Host: s.Name, Copy: &Copy{Of: s.note.Host, At: at},
		Why: fmt.Sprintf("the machine at %s may be a copy of %s, which belongs at %s: %s", s.Address, s.note.Host, at, why),
		Fix: fmt.Sprintf("if it is a copy, make %s reachable; if it is %[1]s itself, write the address %s into that block, and delete that of %s", s.note.Host, s.Address, s.Name),
	}
	if s.Name == s.note.Host {
		e.Fix = fmt.Sprintf("if it is a copy, set its address back to %s; if it has moved, let drover log in at %[1]s, or power that machine off", at)
	}
	return e
}

// lookLimit is how long the machine at a former address may take to answer. Two attempts and heartbeatLimit fit into
// the deadline of `drover check`.
const lookLimit = 10 * time.Second

// lookAt probes the machine that has an address. If the inventory does not list it, both the suspect's SSH settings
// and the default ones are tried. The probe of a known copy is empty.
func (c *collector) lookAt(ctx context.Context, s suspect, at netip.Addr) (snap probe.Snapshot, err error) {
	look := func(h inventory.Host) (probe.Snapshot, error) {
		ctx, cancel := wait.WithTimeout(ctx, lookLimit)
		defer cancel()
		r, err := c.Fleet.Connect(ctx, h)
		if err != nil {
			return probe.Snapshot{}, err
		}
		if has, err := hasAddress(ctx, r, at); !has {
			return probe.Snapshot{}, cmp.Or(err, errors.New("the login leads to another machine"))
		}
		return probe.Probe(ctx, r, probe.Scope{Paths: []string{membership.Path}})
	}
	switch h, listed := c.Cluster.HostAt(at); {
	case !listed:
	case c.Copy(h.Name) != nil:
		return snap, nil
	case c.Unreachable[h.Name] != nil && c.LeftOut(h.Name) == nil:
		return snap, c.Unreachable[h.Name]
	default:
		return look(h)
	}
	name := PreviousName(s.Name, at)
	for _, how := range slices.CompactFunc([]inventory.SSH{s.SSH, c.Cluster.SSH}, sameLogin) {
		snap, err = look(inventory.Host{Name: name, Address: at, SSH: how})
		if c.Fleet.Disconnect(name); err == nil {
			break
		}
	}
	return snap, err
}

func sameLogin(a, b inventory.SSH) bool {
	return a.User == b.User && a.Port == b.Port && a.Jump == b.Jump && a.HostKey == b.HostKey && a.IdentityFile == b.IdentityFile
}

//go:embed address.sh
var addressScript host.Code

// hasAddress reports whether an interface of a machine has an address.
func hasAddress(ctx context.Context, r host.Reader, at netip.Addr) (bool, error) {
	ask := host.Shell("drover-address", addressScript, at.String())
	return host.Query(ctx, r, "reading its addresses", ask, func(res host.Result) (bool, error) {
		if res.Exit != 0 {
			return false, res.Err()
		}
		return strings.TrimSpace(string(res.Stdout)) != "", nil
	})
}

// signOfLife says why a member may still run at an address where drover cannot log in, or returns "".
func (c *collector) signOfLife(ctx context.Context, s suspect, at netip.Addr) string {
	node := c.Node(s.Name)
	if c.API.NodesErr == nil && !node.Exists() && s.Role == inventory.RoleNode { // it was removed
		return ""
	}
	from := cmp.Or(c.CAHolder, s.Name) // firewalls let masters reach these ports
	ports := []uint16{manifests.KubeletPort(s.Kubelet.Config), manifests.ProxyHealthPort, manifests.EtcdPeerPort}
	switch sign, err := connectivity.SignOfLife(ctx, from, c.Fleet.Reader(from), at, ports); {
	case sign.Sure:
		return sign.Text
	case err != nil:
		return "its ports could not be tried: " + err.Error()
	case !node.KubeletAlive || !node.IsElsewhere(s.Address):
		return ""
	}
	return c.otherHeartbeats(ctx, s)
}

// heartbeatLimit is how long to listen for a kubelet, which renews its Lease every 10 s. A Node still counts as Ready
// for most of a minute after its machine has left.
const heartbeatLimit = 15 * time.Second

// otherHeartbeats returns "" unless the member's Node may get heartbeats that are not the suspect's.
func (c *collector) otherHeartbeats(ctx context.Context, s suspect) string {
	runs, err := c.Fleet.Reader(s.Name).Probe(ctx, host.Cmd{Argv: []string{"systemctl", "is-active", manifests.KubeletUnit}})
	if err == nil && runs.Exit == 0 {
		return ""
	}
	last := func() (string, error) {
		api, err := c.State.Access.API(ctx)
		if err != nil {
			return "", err
		}
		h, err := api.Heartbeat(ctx, s.Name)
		return h.Renewed, err
	}
	before, err := last()
	slept := wait.Sleep(ctx, wait.Stretch(ctx, heartbeatLimit))
	after, again := last()
	if err := cmp.Or(err, slept, again); err != nil {
		return "its heartbeats could not be read: " + err.Error()
	}
	if after != before {
		return "its Node gets heartbeats from another machine"
	}
	return ""
}

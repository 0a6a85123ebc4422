package ltm

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

type node struct{ FullPath, Address, Description string }

func (o owner) ownsNode(n node) bool {
	return n.Description == "" && n.FullPath == o.fullPath(o.nodeName(address(n.Address)))
}

// readNodes returns the addresses of the cluster's nodes, and the nodes of others that its members can use.
func (o owner) readNodes(ctx context.Context, unit *icontrol.Client) (ours []netip.Addr, theirs map[netip.Addr]node, err error) {
	nodes, err := icontrol.List[node](ctx, unit, kindNode.collection()+"?$select=fullPath,address,description")
	theirs = map[netip.Addr]node{}
	for _, n := range nodes {
		switch addr := address(n.Address); {
		case !addr.IsValid():
		case o.ownsNode(n):
			ours = append(ours, addr)
		case strings.HasPrefix(n.FullPath, o.fullPath("")) || strings.HasPrefix(n.FullPath, "/Common/"):
			theirs[addr] = n
		}
	}
	return ours, theirs, err
}

// memberBody describes a new member. An address has one node on a device: where others have made
// it, the member takes its name. Otherwise the device makes the node along with the member.
func (r *run) memberBody(ctx context.Context, addr netip.AddrPort) (map[string]any, error) {
	path := r.owner.fullPath(r.owner.nodeName(addr.Addr()))
	r.b.mu.Lock()
	theirs, known := r.b.others.nodes[addr.Addr()]
	r.b.mu.Unlock()
	if known {
		var now node
		if err := r.unit.Get(ctx, kindNode.collection()+"/"+escape(theirs.FullPath), &now); err != nil && !errors.Is(err, icontrol.ErrAbsent) {
			return nil, err
		}
		if address(now.Address) == addr.Addr() {
			path = theirs.FullPath
		}
	}
	folders := strings.Split(path[1:], "/")
	last := len(folders) - 1
	body := map[string]any{
		"name": withPort(folders[last], addr.Port()), "partition": folders[0],
		"address": addr.Addr().String(), "description": r.owner.mark(r.want.key),
	}
	if last > 1 {
		body["subPath"] = strings.Join(folders[1:last], "/")
	}
	return body, nil
}

// inUse reports whether a pool of any Service is known to have a member with the address.
func (b *Balancer) inUse(addr netip.Addr) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.services {
		for _, o := range e.have {
			if slices.ContainsFunc(o.members, func(m member) bool { return m.addr.Addr() == addr }) {
				return true
			}
		}
	}
	return false
}

// deleteNode deletes the cluster's node for an address, and reports whether it has. The device keeps
// a node that a pool uses, so a member that is added at the same time comes to no harm.
func (b *Balancer) deleteNode(ctx context.Context, w *writer, addr netip.Addr) (bool, error) {
	if b.inUse(addr) {
		return false, nil
	}
	path := b.owner.path(ref{kindNode, b.owner.nodeName(addr)})
	var now node
	err := w.unit.Get(ctx, path, &now)
	if err == nil && !b.owner.ownsNode(now) {
		return false, nil
	}
	if err == nil {
		err = w.write(ctx, http.MethodDelete, path, nil, nil)
	}
	if errors.Is(err, icontrol.ErrAbsent) || errors.Is(err, icontrol.ErrInUse) {
		return false, nil
	}
	return err == nil, err
}

// sweep deletes the nodes that the last Load has found unused: a run was cut off after it had deleted their members.
func (b *Balancer) sweep(ctx context.Context, unit *icontrol.Client) error {
	b.mu.Lock()
	leftover := b.leftover
	b.leftover = nil
	b.mu.Unlock()
	w := &writer{b: b, unit: unit}
	var refusals []error
	for _, addr := range leftover {
		if _, err := b.deleteNode(ctx, w, addr); icontrol.Refusal(err) {
			refusals = append(refusals, err)
		} else if err != nil {
			return err
		}
	}
	return errors.Join(refusals...)
}

package ltm

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

// others is what the balancer must know of objects that are not the cluster's.
type others struct {
	taken map[netip.Addr]bool
	nodes map[netip.Addr]node // those that a member of the partition can use
}

// reading is a partition at one time.
type reading struct {
	services map[Key]objects
	others   others
	leftover []netip.Addr
	unshared bool
}

// Load reads all that the cluster has on the active unit, in 16 requests and one for each further page. It
// fails, and keeps what was known, if the login or the partition is wrong, or if the device is not
// ready before and after. Calls of Sync go on meanwhile.
//
// Load writes nothing, with one exception: after a failover, what this balancer has written to the
// former active unit is first synced from there.
func (b *Balancer) Load(ctx context.Context) error {
	if err := b.loading.Lock(ctx); err != nil {
		return err
	}
	defer b.loading.Unlock()
	return b.load(ctx)
}

// follow loads, unless another call has meanwhile loaded from a unit other than former.
func (b *Balancer) follow(ctx context.Context, former *icontrol.Client) error {
	if err := b.loading.Lock(ctx); err != nil {
		return err
	}
	defer b.loading.Unlock()
	if b.current() != former {
		return nil
	}
	return b.load(ctx)
}

func (b *Balancer) load(ctx context.Context) error {
	unit, err := b.active(ctx)
	if err != nil {
		return err
	}
	if former := b.current(); former != nil && former != unit {
		b.handOver(ctx, former)
	}
	for attempt := 1; ; attempt++ {
		b.mu.Lock()
		began := b.clock
		b.mu.Unlock()
		found, err := b.owner.read(ctx, unit)
		if err != nil {
			return err
		}
		if len(b.units) > 1 {
			if found.unshared, err = Unshared(ctx, unit, b.owner.partition); err != nil && !icontrol.Refusal(err) {
				return err
			}
		}
		if b.adopt(unit, found, began, attempt > 1) {
			return nil
		}
	}
}

// adopt makes a reading what is known. Unless it is confirmed, it declines one that lacks an object:
// a device can list nothing for a moment, and be ready before and after.
func (b *Balancer) adopt(unit *icontrol.Client, found reading, began uint64, confirmed bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	newer := func(e *entry) bool { return unit == b.unit && e.updated > began }
	for key, e := range b.services {
		for r := range e.have {
			if _, ok := found.services[key][r]; !ok && !confirmed && !newer(e) {
				return false
			}
		}
	}
	for key := range found.services {
		b.entry(key)
	}
	for key, e := range b.services {
		if !newer(e) {
			e.have, e.loaded = found.services[key], true
			if len(e.have) == 0 && len(e.doubted) == 0 && e.users == 0 && e.inStep == [32]byte{} {
				delete(b.services, key)
			}
		}
	}
	b.unit, b.others, b.leftover, b.unshared = unit, found.others, found.leftover, found.unshared
	return true
}

func (o owner) read(ctx context.Context, unit *icontrol.Client) (reading, error) {
	if err := o.checkPartition(ctx, unit); err != nil {
		return reading{}, err
	}
	found := reading{services: map[Key]objects{}, others: others{taken: map[netip.Addr]bool{}}}
	used := map[netip.Addr]bool{}
	for _, k := range serviceKinds() {
		items, err := icontrol.List[item](ctx, unit, k.collection()+"?expandSubcollections=true&$filter="+url.PathEscape("partition eq "+o.partition))
		if err != nil {
			return reading{}, err
		}
		for _, it := range items {
			key, _, _, named := o.parse(it.Name)
			named = named && it.FullPath == o.fullPath(it.Name)
			object := it.object(k, o.mark(key))
			for _, m := range object.members {
				used[m.addr.Addr()] = true
			}
			if k == kindVirtual && (!named || object.foreign) {
				found.others.taken[destinationAddress(it.Destination)] = true
			}
			if named {
				if found.services[key] == nil {
					found.services[key] = objects{}
				}
				found.services[key][ref{k, it.Name}] = object
			}
		}
	}
	ours, theirs, err := o.readNodes(ctx, unit)
	if err != nil {
		return reading{}, err
	}
	found.others.nodes = theirs
	for addr := range theirs {
		found.others.taken[addr] = true
	}
	for _, addr := range ours {
		if !used[addr] {
			found.leftover = append(found.leftover, addr)
		}
	}
	if err := o.readAddresses(ctx, unit, found.others.taken); err != nil {
		return reading{}, err
	}
	return found, unit.Ready(ctx)
}

func (o owner) checkPartition(ctx context.Context, unit *icontrol.Client) error {
	if o.cluster == "" || o.partition == "" {
		return errors.New("the cluster's ID and the partition must not be empty")
	}
	if err := unit.Ready(ctx); err != nil {
		return err
	}
	var partition struct{ DefaultRouteDomain int }
	err := unit.Get(ctx, "tm/auth/partition/"+url.PathEscape(o.partition), &partition)
	switch {
	case errors.Is(err, icontrol.ErrDenied): // the lists show whether it can be read
		return nil
	case errors.Is(err, icontrol.ErrAbsent):
		return fmt.Errorf("the partition %s does not exist; an administrator of the BIG-IP must create it: %w", o.partition, err)
	case err == nil && partition.DefaultRouteDomain != 0:
		return fmt.Errorf("%s: the partition %s has the default route domain %d; use one with route domain 0", unit.Host(), o.partition, partition.DefaultRouteDomain)
	}
	return err
}

// Unshared reports whether a partition's folder has no device group. It is then never synced, while the pair says "In Sync".
func Unshared(ctx context.Context, unit *icontrol.Client, partition string) (bool, error) {
	var folder struct{ DeviceGroup string }
	err := unit.Get(ctx, "tm/sys/folder/"+escape("/"+partition), &folder)
	return err == nil && (folder.DeviceGroup == "" || folder.DeviceGroup == "none"), err
}

// readAddresses adds the virtual addresses of other partitions and the self IPs, as far as the user may see them.
func (o owner) readAddresses(ctx context.Context, unit *icontrol.Client, taken map[netip.Addr]bool) error {
	for _, collection := range []string{"tm/ltm/virtual-address", "tm/net/self"} {
		items, err := icontrol.List[struct{ Address, Partition string }](ctx, unit, collection+"?$select=address,partition")
		if err != nil && !errors.Is(err, icontrol.ErrDenied) {
			return err
		}
		for _, it := range items {
			if text, _, self := strings.Cut(it.Address, "/"); self || it.Partition != o.partition {
				taken[address(text)] = true
			}
		}
	}
	delete(taken, netip.Addr{})
	return nil
}

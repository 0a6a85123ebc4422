package loadbalancer

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// asked returns the addresses that a Service asks for, as they are written. The annotations of other controllers count
// only if it says nothing else, and until it has an address: they may be left over, and must not move it.
func asked(s *corev1.Service) []string {
	texts := []string{s.Annotations[lbconfig.AnnotationAddresses], s.Spec.LoadBalancerIP}
	for _, name := range lbconfig.AddressAnnotations() {
		if len(published(s)) == 0 && texts[0]+texts[1] == "" {
			texts = append(texts, s.Annotations[name])
		}
	}
	all := strings.FieldsFunc(strings.Join(texts, ","), func(r rune) bool { return r == ',' || r == ' ' })
	if ipv4 := slices.DeleteFunc(slices.Clone(all), func(text string) bool { return strings.Contains(text, ":") }); len(ipv4) > 0 {
		return ipv4 // a Service of two families gets that of the cluster
	}
	return all
}

// published returns the addresses at which clients expect a Service.
func published(s *corev1.Service) []string {
	var out []string
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		out = append(out, ingress.IP)
	}
	return out
}

// addressesOf returns the addresses that a Service has or wants, whichever controller serves it.
func addressesOf(s *corev1.Service) []string {
	return slices.Concat(asked(s), published(s), s.Spec.ExternalIPs)
}

// firstIn returns the first of the addresses that is in a device's ranges, if there is one.
func firstIn(d lbconfig.Device, texts []string) netip.Addr {
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil && d.Contains(a) {
			return a
		}
	}
	return netip.Addr{}
}

// refusal says that a Service asks for what it cannot have. That is its team's matter, not the operator's.
type refusal string

func (r refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

// checkAsked returns an error unless each address that is asked for is the only one of a device.
func checkAsked(c lbconfig.Config, s *corev1.Service) error {
	for _, text := range asked(s) {
		i := slices.IndexFunc(c.Devices, func(d lbconfig.Device) bool { return firstIn(d, []string{text}).IsValid() })
		if i < 0 {
			return refuse("it asks for %.60q, which is in no BIG-IP's addresses. Ask for another, or for none", text)
		}
		if first := firstIn(c.Devices[i], asked(s)); first != firstIn(c.Devices[i], []string{text}) {
			return refuse("it asks for %s and %s, and can have one address of %s", first, text, c.Devices[i].Name)
		}
	}
	return nil
}

// book knows whose the addresses of one device are.
type book struct {
	config   lbconfig.Config
	device   lbconfig.Device
	services cache.Indexer
	rests    *rests

	mu      sync.Mutex
	holders map[netip.Addr][]ltm.Key // of what is on the device, or may be; all of one namespace. nil before the first reading
	taken   map[netip.Addr]bool      // by others than this cluster
	hidden  map[netip.Addr]time.Time // when the device said that others have it, where the user cannot see them
}

// learn takes in a reading of the device. With the first, Services also get the addresses in their statuses: the device
// may have lost them. Later a status proves nothing, as a team may be able to write it.
func (b *book) learn(states []ltm.State, taken []netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := b.holders == nil
	if first {
		b.holders, b.hidden = map[netip.Addr][]ltm.Key{}, map[netip.Addr]time.Time{}
	}
	b.taken = map[netip.Addr]bool{}
	for _, a := range taken {
		b.taken[a] = true
	}
	for _, s := range states {
		b.hold(s.Address, ltm.Key{Namespace: s.Namespace, Name: s.Name})
	}
	if !first {
		return
	}
	for _, s := range typed[*corev1.Service](b.services.List()) {
		if a := firstIn(b.device, published(s)); serves(b.config, s) && hasFinalizer(s) && b.reserved(a, s.Namespace) == "" {
			b.hold(a, keyOf(s))
		}
	}
}

// hold adds a holder, unless another namespace has the address.
func (b *book) hold(a netip.Addr, key ltm.Key) netip.Addr {
	if all := b.holders[a]; a.IsValid() && !slices.Contains(all, key) && (len(all) == 0 || all[0].Namespace == key.Namespace) {
		b.holders[a] = append(all, key)
	}
	return a
}

// heldBy returns the addresses of a Service, except one.
func (b *book) heldBy(key ltm.Key, except netip.Addr) (all []netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for a, holders := range b.holders {
		if a != except && slices.Contains(holders, key) {
			all = append(all, a)
		}
	}
	return all
}

// release takes addresses from a Service.
func (b *book) release(key ltm.Key, addresses ...netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, a := range addresses {
		if b.holders[a] = slices.DeleteFunc(b.holders[a], func(k ltm.Key) bool { return k == key }); len(b.holders[a]) == 0 {
			delete(b.holders, a)
		}
	}
}

// giveUp releases an address that the device has refused. It is not tried again for an hour.
func (b *book) giveUp(key ltm.Key, a netip.Addr) {
	b.release(key, a)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hidden[a] = time.Now()
}

// claim returns the address of a Service: the one that it asks for, else the one that it has, else one that is free. With
// an error the address is still valid if the Service had one, which it then keeps.
func (b *book) claim(s *corev1.Service, onDevice netip.Addr) (netip.Addr, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key, current := keyOf(s), firstIn(b.device, published(s))
	if !slices.Contains(b.holders[current], key) {
		current = onDevice // also if the ranges have changed since
	}
	if len(published(s)) == 0 && b.hadOne(key) { // it gets that back, whatever is left over in annotations of others
		s = s.DeepCopy()
		for _, name := range lbconfig.AddressAnnotations() {
			delete(s.Annotations, name)
		}
	}
	problem := checkAsked(b.config, s)
	if wish := firstIn(b.device, asked(s)); problem == nil && wish.IsValid() && wish != current {
		why := b.overLimit(key.Namespace, wish)
		if obstacle := b.obstacle(wish, s); obstacle != "" {
			why = obstacle + ". Ask for another, or for none"
		}
		if why == "" || slices.Contains(b.holders[wish], key) && !b.taken[wish] {
			return b.hold(wish, key), nil
		}
		problem = refuse("it asks for %s, which is %s", wish, why)
	}
	if current.IsValid() || problem != nil {
		return b.hold(current, key), problem
	}
	for a, holders := range b.holders {
		if slices.Contains(holders, key) && !b.taken[a] {
			return a, nil
		}
	}
	a, err := b.choose(s)
	return b.hold(a, key), err
}

// hadOne reports whether an address rests for a Service.
func (b *book) hadOne(key ltm.Key) bool {
	for a, rest := range b.rests.all() {
		if rest.by == key && rest.lasts() && b.device.Contains(a) {
			return true
		}
	}
	return false
}

// obstacle says what keeps a Service from having an address, whatever the limits, or returns "".
func (b *book) obstacle(a netip.Addr, s *corev1.Service) string {
	if why := b.reserved(a, s.Namespace); why != "" {
		return why
	}
	inUse := func(by ltm.Key) string {
		if by.Namespace != s.Namespace {
			return "in use by another namespace"
		}
		return "in use by the Service " + by.String()
	}
	for _, holder := range b.holders[a] {
		other, _ := lookUp[*corev1.Service](b.services, holder.String())
		if holder != keyOf(s) && (holder.Namespace != s.Namespace || other == nil || clash(s, other)) {
			return inUse(holder)
		}
	}
	for _, other := range indexed[*corev1.Service](b.services, byAddress, a.String()) {
		if !b.config.Owns(other) && !hasFinalizer(other) && slices.Contains(slices.Concat(published(other), other.Spec.ExternalIPs), a.String()) {
			return inUse(keyOf(other))
		}
	}
	if b.taken[a] || time.Since(b.hidden[a]) < time.Hour {
		return "in use by others on " + b.device.Name
	}
	return ""
}

// reserved says why an address is for another namespace, or returns "".
func (b *book) reserved(a netip.Addr, namespace string) string {
	switch owner, rest := b.config.OwnerOf(a), b.rests.of(a); {
	case owner != "" && owner != namespace:
		return "one of the addresses of the namespace " + owner
	case owner == "" && len(b.holders[a]) == 0 && rest.lasts() && rest.by.Namespace != namespace:
		return fmt.Sprintf("kept for the namespace %s until %s", rest.by.Namespace, rest.since.Add(restTime).UTC().Format(time.RFC3339))
	}
	return ""
}

// clash reports whether two Services have a port in common.
func clash(a, b *corev1.Service) bool {
	return slices.ContainsFunc(a.Spec.Ports, func(p corev1.ServicePort) bool {
		return slices.ContainsFunc(b.Spec.Ports, func(q corev1.ServicePort) bool { return p.Port == q.Port && p.Protocol == q.Protocol })
	})
}

// used returns the addresses that count against a namespace's limit: those outside its own ranges that it holds or, if
// resting is set, has freed lately.
func (b *book) used(namespace string, resting bool) (all []netip.Addr) {
	for a, holders := range b.holders {
		if holders[0].Namespace == namespace {
			all = append(all, a)
		}
	}
	for a, rest := range b.rests.all() {
		if resting && rest.by.Namespace == namespace && rest.lasts() && len(b.holders[a]) == 0 && b.device.Contains(a) {
			all = append(all, a)
		}
	}
	return slices.DeleteFunc(all, func(a netip.Addr) bool { return b.config.OwnerOf(a) == namespace })
}

// limit returns how many addresses a namespace may use, and whether there is a limit.
func (b *book) limit(namespace string) (int, bool) {
	if own := b.config.Namespace(namespace).MaxAddresses; own != nil {
		return *own, true
	}
	return b.device.MaxAddresses, b.device.MaxAddresses > 0
}

// overLimit says why a namespace cannot have an address besides those that it has, or returns "".
func (b *book) overLimit(namespace string, a netip.Addr) string {
	most, limited := b.limit(namespace)
	if !limited || b.config.OwnerOf(a) == namespace {
		return ""
	}
	if used := b.used(namespace, true); len(used) >= most && !slices.Contains(used, a) {
		return fmt.Sprintf("more than the namespace's %d addresses. The inventory allows more with %s", most, line(namespace, "max_addresses", len(used)+1))
	}
	return ""
}

// excess returns the line of the inventory that would allow the addresses that a namespace holds, or "" if they are allowed.
func (b *book) excess(namespace string) string {
	most, limited := b.limit(namespace)
	if !limited {
		return ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if held := len(b.used(namespace, false)); held > most {
		return line(namespace, "max_addresses", held)
	}
	return ""
}

// line returns a line of the inventory for a namespace.
func line(namespace, attribute string, value any) string {
	return fmt.Sprintf("namespace %q { %s = %v }", namespace, attribute, value)
}

// choose picks an address for a Service that asks for none: its former one, else the one that has been unused longest.
// Then come those that other namespaces only wish for, and last those that rest for other Services of its namespace.
func (b *book) choose(s *corev1.Service) (netip.Addr, error) {
	key := keyOf(s)
	free := func(a netip.Addr) bool {
		return b.device.Contains(a) && len(b.holders[a]) == 0 && b.obstacle(a, s) == ""
	}
	rests := b.rests.all()
	byAge := slices.SortedFunc(maps.Keys(rests), func(x, y netip.Addr) int { return cmp.Or(rests[x].since.Compare(rests[y].since), x.Compare(y)) })
	former := slices.DeleteFunc(slices.Clone(byAge), func(a netip.Addr) bool { return rests[a].by != key })
	slices.Reverse(former)
	for _, a := range append([]netip.Addr{firstIn(b.device, published(s))}, former...) {
		if free(a) && b.overLimit(key.Namespace, a) == "" {
			return a, nil
		}
	}
	ranges := slices.DeleteFunc(slices.Clone(b.config.Namespace(key.Namespace).Ranges), func(r lbconfig.Range) bool { return !b.device.Contains(r.First) })
	err := refuse("all addresses of its namespace on %s are in use: the inventory's namespace block can name more", b.device.Name)
	if len(ranges) == 0 {
		ranges, err = b.device.Ranges, fmt.Errorf("all addresses of %s are in use: add some to its services block in the inventory", b.device.Name)
		if why := b.overLimit(key.Namespace, netip.Addr{}); why != "" {
			ranges, err = nil, refuse("it would be %s", why)
		}
	}
	within := lbconfig.Device{Ranges: ranges}
	for _, evenWished := range []bool{false, true} {
		fits := func(a netip.Addr) bool {
			return free(a) && !slices.ContainsFunc(indexed[*corev1.Service](b.services, byAddress, a.String()), func(other *corev1.Service) bool {
				return !evenWished || other.Namespace == s.Namespace && other.UID != s.UID && serves(b.config, other)
			})
		}
		for _, r := range ranges {
			for a := r.First; r.Contains(a); a = a.Next() {
				if _, wasUsed := rests[a]; !wasUsed && fits(a) {
					return a, nil
				}
			}
		}
		for _, a := range byAge {
			if within.Contains(a) && !rests[a].lasts() && fits(a) {
				return a, nil
			}
		}
	}
	for _, a := range byAge {
		if free(a) && (within.Contains(a) || ranges == nil && rests[a].lasts() && b.overLimit(key.Namespace, a) == "") {
			return a, nil
		}
	}
	return netip.Addr{}, err
}

// count returns how many addresses the ranges have, and how many of those are in use or rest.
func (b *book) count() (all, used float64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.device.Ranges {
		var size float64
		for i, last := range r.Last.As16() {
			size = size*256 + float64(last) - float64(r.First.As16()[i])
		}
		all += size + 1
	}
	inUse := maps.Clone(b.taken)
	for a := range b.holders {
		inUse[a] = true
	}
	for a, rest := range b.rests.all() {
		inUse[a] = inUse[a] || rest.lasts()
	}
	for a, is := range inUse {
		if is && b.device.Contains(a) {
			used++
		}
	}
	return all, used
}

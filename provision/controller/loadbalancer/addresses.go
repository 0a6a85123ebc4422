package loadbalancer

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// asked returns the addresses that a Service asks for, as they are written.
func asked(s *corev1.Service) []string {
	return strings.FieldsFunc(s.Annotations[lbconfig.AnnotationAddresses]+","+s.Spec.LoadBalancerIP, func(r rune) bool { return r == ',' || r == ' ' })
}

// published returns the addresses at which clients expect a Service.
func published(s *corev1.Service) []string {
	var out []string
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		out = append(out, ingress.IP)
	}
	return out
}

// addressesOf returns the addresses that no other Service is given unasked, whichever controller serves this one.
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

// checkAsked returns an error unless each address that is asked for is the only one of a device.
func checkAsked(c lbconfig.Config, s *corev1.Service) error {
	for _, text := range asked(s) {
		i := slices.IndexFunc(c.Devices, func(d lbconfig.Device) bool { return firstIn(d, []string{text}).IsValid() })
		if i < 0 {
			return fmt.Errorf("it asks for %.60q, which is in no BIG-IP's addresses", text)
		}
		if first := firstIn(c.Devices[i], asked(s)); first != firstIn(c.Devices[i], []string{text}) {
			return fmt.Errorf("it asks for %s and %s, and can have one address of %s", first, text, c.Devices[i].Name)
		}
	}
	return nil
}

// book knows whose the addresses of one device are.
type book struct {
	device lbconfig.Device

	mu     sync.Mutex
	claims map[netip.Addr]ltm.Key // what is on the device, or may be after a write that has not been answered
	taken  map[netip.Addr]bool    // by others than this cluster
}

// learn takes in a reading of the device.
func (b *book) learn(states []ltm.State, taken []netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.taken)
	for _, a := range taken {
		b.taken[a] = true
	}
	for _, s := range states {
		if _, claimed := b.claims[s.Address]; !claimed && s.Address.IsValid() {
			b.claims[s.Address] = ltm.Key{Namespace: s.Namespace, Name: s.Name}
		}
	}
}

// release frees the addresses of a Service, except one.
func (b *book) release(key ltm.Key, except netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.claims, func(a netip.Addr, owner ltm.Key) bool { return owner == key && a != except })
}

// claim returns the address of a Service: the one that it asks for, else the one in its status, else the one that it
// has on the device, else the lowest free one. With an error the address is still valid if the Service had one, which
// it then keeps.
func (b *book) claim(c lbconfig.Config, services cache.Indexer, s *corev1.Service, onDevice netip.Addr) (netip.Addr, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key, current := keyOf(s), firstIn(b.device, published(s))
	if !current.IsValid() {
		current = onDevice // also if the ranges have changed since
	}
	problem := checkAsked(c, s)
	if wish := firstIn(b.device, asked(s)); problem == nil && wish.IsValid() && wish != current {
		user := b.user(services, wish, key)
		if user == "" {
			b.claims[wish] = key
			return wish, nil
		}
		problem = fmt.Errorf("it asks for %s, which is in use by %s", wish, user)
	}
	if owner, claimed := b.claims[current]; claimed && owner != key {
		return netip.Addr{}, fmt.Errorf("its address %s is in use by the Service %s", current, owner)
	}
	if current.IsValid() {
		b.claims[current] = key
		return current, problem
	}
	if problem != nil {
		return netip.Addr{}, problem
	}
	for a, owner := range b.claims {
		if owner == key && !b.taken[a] {
			return a, nil
		}
	}
	for _, r := range b.device.Ranges {
		for a := r.First; r.Contains(a); a = a.Next() {
			if _, claimed := b.claims[a]; !claimed && !b.taken[a] && len(indexed[*corev1.Service](services, byAddress, a.String())) == 0 {
				b.claims[a] = key
				return a, nil
			}
		}
	}
	return netip.Addr{}, fmt.Errorf("all addresses of %s are in use: add some to its services block in the inventory", b.device.Name)
}

// user names what keeps a Service from having an address, or returns "".
func (b *book) user(services cache.Indexer, a netip.Addr, key ltm.Key) string {
	if owner, claimed := b.claims[a]; claimed && owner != key {
		return "the Service " + owner.String()
	}
	for _, other := range indexed[*corev1.Service](services, byAddress, a.String()) {
		if keyOf(other) != key && slices.Contains(published(other), a.String()) {
			return "the Service " + keyOf(other).String()
		}
	}
	if b.taken[a] {
		return "others on " + b.device.Name
	}
	return ""
}

// count returns how many addresses the ranges have, and how many of those are in use.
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
	for a := range b.claims {
		inUse[a] = true
	}
	for a := range inUse {
		if b.device.Contains(a) {
			used++
		}
	}
	return all, used
}

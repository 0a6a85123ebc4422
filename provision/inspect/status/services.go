package status

import (
	"context"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
)

// ServicesStatus is what the BIG-IPs have for the cluster's Services of type LoadBalancer.
type ServicesStatus struct {
	SchemaVersion int            `json:"schema_version"`
	Cluster       string         `json:"cluster"`
	BigIPs        []ServingBigIP `json:"bigips"` // those with a services block
	Problems      []string       `json:"problems"`
}

// ServingBigIP is one BIG-IP or pair.
type ServingBigIP struct {
	Name          string          `json:"name"`
	Partition     string          `json:"partition"`
	Why           string          `json:"why,omitempty"` // why it was not read; AddressesLeft and Services are unknown then
	Addresses     int             `json:"addresses"`     // in its ranges
	AddressesLeft int             `json:"addresses_left"`
	Services      []ServedService `json:"services"`
}

// ServedService is what a BIG-IP has for one Service.
type ServedService struct {
	Namespace string       `json:"namespace"`
	Name      string       `json:"name"`
	Address   string       `json:"address"` // empty without a virtual server
	Ports     []ServedPort `json:"ports"`
}

// ServedPort is one port of a Service, with the members of its pool.
type ServedPort struct {
	Protocol string       `json:"protocol"`
	Port     int          `json:"port"`
	Pool     string       `json:"pool"`
	Members  []PoolMember `json:"members"`
}

// PoolMember is a pod or a node in a pool.
type PoolMember struct {
	Address string      `json:"address"` // with its port
	State   MemberState `json:"state"`
	Foreign bool        `json:"foreign,omitempty"` // others have added it
}

// MemberState says whether a member gets connections.
type MemberState string

// The states of a member.
const (
	MemberUp        MemberState = "up"
	MemberDraining  MemberState = "draining" // it keeps its connections, and gets no new ones
	MemberDown      MemberState = "down"
	MemberUnchecked MemberState = "unchecked" // its monitor has no result yet
)

// Count returns the number of members in a state.
func (p ServedPort) Count(state MemberState) (n int) {
	for _, m := range p.Members {
		if m.State == state {
			n++
		}
	}
	return n
}

// Services reads the BIG-IPs through a master, and compares them with the API. A BIG-IP is read even if the API is down.
func (o *Observation) Services(ctx context.Context) ServicesStatus {
	out := ServicesStatus{SchemaVersion: 1, Cluster: o.Cluster.Name, BigIPs: []ServingBigIP{}, Problems: []string{}}
	devices := lbservices.Devices(o.Cluster)
	if len(devices) == 0 {
		return out
	}
	held, errs := make([]lbservices.Held, len(devices)), make([]error, len(devices))
	if o.State.Phase == identity.Existing {
		held, errs = lbservices.ReadAll(ctx, o.State.Access.Masters, devices, o.State.UID)
	} else {
		for i, d := range devices {
			errs[i] = fmt.Errorf("%s: it is not asked, because no cluster was found: `drover status` says more", d.Name)
		}
	}
	found := lbservices.Find(ctx, o.State.Access, o.Cluster)
	if found.Err != nil {
		out.Problems = append(out.Problems, fmt.Sprintf("the Services of type LoadBalancer could not be read: %v", found.Err))
	}
	for i, d := range devices {
		f5 := servingBigIP(d, held[i])
		if errs[i] != nil {
			f5.Why, f5.AddressesLeft = errs[i].Error(), 0
			out.Problems = append(out.Problems, f5.Why)
		} else if found.Err == nil {
			out.Problems = append(out.Problems, f5.differences(d, found.Services)...)
		}
		out.BigIPs = append(out.BigIPs, f5)
	}
	out.Problems = slices.Concat(out.Problems, found.Faults(o.Cluster, o.Source.Now()), found.Warnings())
	return out
}

func servingBigIP(d lbconfig.Device, held lbservices.Held) ServingBigIP {
	out := ServingBigIP{Name: d.Name, Partition: d.Partition, AddressesLeft: held.AddressesLeft(d), Services: []ServedService{}}
	for _, s := range held.Services {
		served := ServedService{Namespace: s.Namespace, Name: s.Name, Ports: []ServedPort{}}
		if s.Address.IsValid() {
			served.Address = s.Address.String()
		}
		for _, p := range s.Ports {
			port := ServedPort{Protocol: string(p.Protocol), Port: int(p.Port), Pool: p.Pool, Members: []PoolMember{}}
			for _, m := range p.Members {
				port.Members = append(port.Members, PoolMember{m.Addr.String(), memberState(m), m.Foreign})
			}
			served.Ports = append(served.Ports, port)
		}
		out.Services = append(out.Services, served)
	}
	for _, r := range d.Ranges {
		out.Addresses += inventory.AddressRange(r).Size()
	}
	return out
}

func memberState(m ltm.MemberState) MemberState {
	switch {
	case m.Draining:
		return MemberDraining
	case m.Up:
		return MemberUp
	case m.Down:
		return MemberDown
	}
	return MemberUnchecked
}

// differences compares the BIG-IP with the Services of the API, and names the ports whose members are all down.
func (b ServingBigIP) differences(d lbconfig.Device, services []lbservices.Service) (problems []string) {
	const follow = "if that lasts, `journalctl -u drover-controller` on the masters says why"
	add := func(fix, format string, args ...any) {
		problems = append(problems, diag.FixInline.Join(b.Name+": "+fmt.Sprintf(format, args...), fix))
	}
	addresses, wanted := map[ltm.Key]string{}, map[ltm.Key]bool{}
	for _, s := range services {
		wanted[s.Key] = true
	}
	for _, s := range b.Services {
		key := ltm.Key{Namespace: s.Namespace, Name: s.Name}
		if addresses[key] = s.Address; !wanted[key] {
			add("the controller removes them: "+follow, "it has objects for %s, which is no Service for it", key)
			continue
		}
		for _, p := range s.Ports {
			if p.Count(MemberDown) > 0 && p.Count(MemberUp) == 0 {
				add("see that the pods listen on the targetPort, and by `drover bgp status` that it has routes to them",
					"no member of %s is up for the port %d/%s", key, p.Port, p.Protocol)
			}
		}
	}
	for _, s := range services {
		if address := s.AddressOn(d); address.IsValid() && s.Deleted.IsZero() && addresses[s.Key] != address.String() {
			add("the controller makes it again: "+follow, "it has no virtual server for %s at %s", s.Key, address)
		}
	}
	return problems
}

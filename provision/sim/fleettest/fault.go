package fleettest

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/sim/hosttest"
)

// This file lets tests save and restore a simulated fleet, and inject faults into its Kubernetes API.

// Saved is a snapshot of a fleet.
type Saved struct {
	hosts   []savedHost
	objects map[kind]map[string]object
	last    int // the API's most recent resourceVersion
	members []etcdMember
	format  formatState
}

// savedHost is a host's part of Saved: its files and units, and the flags of the same names in Host.
type savedHost struct {
	state                hosttest.State
	joined, serves, dead bool
	etcdRuns, wiped      bool
}

// Save takes a snapshot of the hosts, the API objects and the etcd members.
func (f *Fleet) Save() Saved {
	var s Saved
	for _, h := range f.Machines() {
		s.hosts = append(s.hosts, savedHost{h.Machine.State(), h.joined.Load(), h.serves.Load(), h.dead.Load(), h.etcdRuns.Load(), h.wiped.Load()})
	}
	s.members, s.format = f.etcds.list(), f.etcds.format.save()
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	s.objects, s.last = cloned(f.api.objects), f.api.last
	return s
}

// Restore resets the fleet to a snapshot, and clears its faults and recorded operations. No drover
// may be running.
func (f *Fleet) Restore(s Saved) {
	f.api.close()
	for i, h := range f.Machines() {
		h.Server.Settle()
		h.Machine.Restore(s.hosts[i].state)
		h.joined.Store(s.hosts[i].joined)
		h.serves.Store(s.hosts[i].serves)
		h.etcdRuns.Store(s.hosts[i].etcdRuns)
		h.dead.Store(s.hosts[i].dead)
		h.wiped.Store(s.hosts[i].wiped)
	}
	f.etcds.format.restore(s.format)
	f.etcds.mu.Lock()
	f.etcds.members, f.etcds.changes = slices.Clone(s.members), nil
	f.etcds.due = 0
	f.etcds.lead.Store(0)
	f.etcds.mu.Unlock()
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	f.api.objects, f.api.last = cloned(s.objects), s.last
	f.api.writes, f.api.fault = 0, hosttest.Fault{}
}

// Machines returns the hosts of the inventory, followed by the old machines that Fleet.Supplant replaced.
func (f *Fleet) Machines() []*Host {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Concat(f.Hosts, f.supplanted)
}

// cloned copies the maps but shares the objects.
func cloned(objects map[kind]map[string]object) map[kind]map[string]object {
	out := maps.Clone(objects)
	for k, named := range out {
		out[k] = maps.Clone(named)
	}
	return out
}

// Writes returns the number of write requests to the API since the last Restore.
func (f *Fleet) Writes() int {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	return f.api.writes
}

// InjectWrite injects a fault into write request number fault.N from now, or into the first whose "METHOD PATH"
// contains fault.Match. A fault that cuts connections cuts SSH to all masters, because requests are tunneled
// through them.
func (f *Fleet) InjectWrite(fault hosttest.Fault) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	if fault.N > 0 {
		fault.N += f.api.writes
	}
	f.api.fault = fault
}

// DeadWebhook simulates an unreachable admission webhook for patches, including dry runs, whose URL
// contains path. "" turns it off.
func (f *Fleet) DeadWebhook(path string) {
	if f.api.webhook.Store(nil); path != "" {
		f.api.webhook.Store(&path)
	}
}

// Watch registers a function that is called with "METHOD PATH" before each API request is handled.
// Tests use it to provoke races.
func (f *Fleet) Watch(notify func(request string)) { f.api.watcher.Store(&notify) }

// ClearFaults removes all pending faults of the hosts and the API.
func (f *Fleet) ClearFaults() {
	for _, h := range f.Hosts {
		h.Machine.ClearFaults()
	}
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	f.api.fault = hosttest.Fault{}
}

// due counts a write request and returns its fault, if any.
func (a *api) due(r *http.Request) hosttest.Fault {
	if r.Method == http.MethodGet || r.URL.Query().Get("dryRun") != "" {
		return hosttest.Fault{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writes++
	fault := a.fault
	if fault.N != 0 && fault.N != a.writes || !strings.Contains(r.Method+" "+r.URL.Path, fault.Match) {
		return hosttest.Fault{}
	}
	a.fault = hosttest.Fault{}
	return fault
}

// strike applies a fault to a request.
func (a *api) strike(fault hosttest.Fault, w http.ResponseWriter, r *http.Request) {
	if fault.Struck != nil {
		fault.Struck()
	}
	masters := a.fleet.Hosts[:a.fleet.conf.Masters]
	switch fault.Do {
	case hosttest.Fail:
		code, answer := failure(http.StatusInternalServerError, "InternalError", "fleettest: on purpose")
		respond(w, code, answer)
		return
	case hosttest.Reboot:
		for _, h := range masters {
			h.Machine.Reboot()
		}
		fallthrough
	case hosttest.Cut:
		for _, h := range masters {
			h.Server.CutAll()
		}
	}
	<-r.Context().Done() // never respond
}

// RefuseAPI makes a master's API server refuse connections, although its unit is active.
func (f *Fleet) RefuseAPI(master string) {
	h := f.Host(master)
	h.serves.Store(false)
	f.api.forget(h.Address)
}

// StopAPI is like RefuseAPI, but does not wait for running requests to be cut off.
func (f *Fleet) StopAPI(name string) {
	h := f.Host(name)
	h.serves.Store(false)
	go f.api.forget(h.Address)
}

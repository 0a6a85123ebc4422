package bigiptest

import (
	"net/http"
	"slices"
	"strings"
	"time"
)

// Phase is how the API answers. In all phases but Off the device carries traffic.
type Phase string

// The phases. Each but Running and Off has been recorded on a device.
const (
	Running       Phase = "running"
	Away          Phase = "away"           // connections are closed without an answer
	Off           Phase = "off"            // as Away; the unit is not active, and its peer is disconnected
	WebRestarting Phase = "web-restarting" // 503 in HTML
	NotRegistered Phase = "not-registered" // 404 "Public URI path not registered", for the login too
	MCPDLost      Phase = "mcpd-lost"      // 500 below /mgmt/tm
	Loading       Phase = "loading"        // objects are "not found", collections are empty, sys/ready says no
	Busy          Phase = "busy"           // 503 "active asynchronous task" below /mgmt/tm
	NoObjectCount Phase = "no-count"       // 400 "can't get object count from mcpd" for a GET below /mgmt/tm
	Unauthorized  Phase = "unauthorized"   // 401 below /mgmt/tm, whatever the credentials
)

// RestartPhases returns what a restart of the daemons goes through. Unverified: the order.
func RestartPhases() []Phase { return []Phase{Away, WebRestarting, NotRegistered, MCPDLost, Loading} }

type faults struct {
	denied    []string
	phase     Phase // "" is Running
	restarted time.Time
	each      time.Duration // of the restart's phases; 0 if there is no restart
	stray     Phase
	strays    int // requests that are still to meet stray
	refused   []string
	failIn    int // writes until one fails
	failAfter bool
}

// SetPhase keeps the device in a phase until the next SetPhase or Restart. If the active unit of a
// pair goes Off, its peer takes over.
func (d *Device) SetPhase(p Phase) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults.phase, d.faults.each = p, 0
	if g := d.group; g != nil && g.active.faults.phase == Off && g.peer(g.active).faults.phase != Off {
		g.failover()
	}
	d.notify()
}

// Disturb answers the next n requests as in a phase.
func (d *Device) Disturb(p Phase, n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults.stray, d.faults.strays = p, n
}

// Restart restarts the daemons of the API and returns at once. Tokens and open transactions are lost,
// and the device spends the given time, by Options.Now, in each of RestartPhases. The configuration stays.
func (d *Device) Restart(each time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.tokens)
	clear(d.transactions)
	d.faults.phase, d.faults.restarted, d.faults.each = Running, d.options.Now(), each
	d.notify()
}

// Reboot takes no time and leaves the phase as it is. The device loses what was not saved, tokens,
// transactions, counters and the health of members; generations are 1 again.
func (d *Device) Reboot() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.tokens)
	clear(d.transactions)
	clear(d.stats)
	d.store.load(d.saved)
	d.notify()
}

// ExpireTokens ends the lifetime of all tokens.
func (d *Device) ExpireTokens() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, t := range d.tokens {
		t.timeout = 0
	}
}

// Refuse makes the device answer 400 to each write to an object whose path, or whose pool's, contains
// one of the texts. It replaces the texts of the last call.
func (d *Device) Refuse(texts ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults.refused = slices.Clone(texts)
}

// FailWrite makes the nth write from now, counted from 1, fail with status 500: after it took effect
// if applied is set, else before. A transaction counts once, at its commit. 0 takes the fault back.
func (d *Device) FailWrite(n int, applied bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults.failIn, d.faults.failAfter = n, applied
}

// next returns the phase that a request meets.
func (f *faults) next(now time.Time) Phase {
	if f.strays > 0 {
		f.strays--
		return f.stray
	}
	if f.each > 0 {
		if i, phases := int(max(now.Sub(f.restarted), 0)/f.each), RestartPhases(); i < len(phases) {
			return phases[i]
		}
	}
	return f.phase
}

// write runs a write, unless it is the one that is to fail before.
func (f *faults) write(run func() (any, error)) (any, error) {
	if f.failIn == 0 {
		return run()
	}
	if f.failIn--; f.failIn > 0 {
		return run()
	}
	if !f.failAfter {
		return nil, mcpdLost()
	}
	_, _ = run() // the client learns neither result
	return nil, &refusal{status: 500, form: html, message: "AsyncContext timeout"}
}

func (f *faults) check(o *object) error {
	for _, t := range f.refused {
		if strings.Contains(o.path, t) || strings.Contains(o.pool, t) {
			return invalid("01070734:3: Configuration error: %s (%s) is refused.", o.kind.label, o.path)
		}
	}
	return nil
}

// disturbance returns what the phase answers in place of the API, or nil.
func (p Phase) disturbance(r *http.Request) error {
	tm := strings.HasPrefix(r.URL.Path, "/mgmt/tm/")
	switch {
	case p == Away || p == Off:
		return http.ErrAbortHandler
	case p == WebRestarting:
		return &refusal{status: 503, form: html, message: "Configuration Utility restarting..."}
	case p == NotRegistered:
		return notRegistered(r.URL.Path)
	case p == MCPDLost && tm:
		return mcpdLost()
	case p == Busy && tm:
		return &refusal{status: 503, apiError: 32964609, message: "There is an active asynchronous task executing."}
	case p == NoObjectCount && tm && r.Method == http.MethodGet:
		return badRequest("can't get object count from mcpd")
	case p == Unauthorized && tm:
		return noCredentials(r.URL.Path)
	}
	return nil
}

// Deny denies to all but administrators the requests that begin with one of these texts, such as "GET sys/ready". What the
// role Manager may do outside its partition's objects is not known. Without a text it takes that back.
func (d *Device) Deny(requests ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults.denied = requests
}

// ExpirePassword has a user's password be as that of a new user: it must be changed before the first login.
func (d *Device) ExpirePassword(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.users[name].expired = true
}

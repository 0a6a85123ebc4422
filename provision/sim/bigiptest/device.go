package bigiptest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// Options describe a device. The zero value is usable.
type Options struct {
	Hostname string           // default "bigip1.example.com"
	Version  string           // of TMOS; default "17.1.1". Before 15, monitor rules read with a trailing space.
	Now      func() time.Time // the clock of tokens, transactions and restarts; default time.Now

	WriteDelay time.Duration // real time that a write takes, and each command of a transaction at its commit
	Writers    int           // how many writes take that time at once; default 1

	// AssumeUp makes a monitored member up until SetHealth says otherwise. Without it, it is "checking".
	AssumeUp bool
	// ManagersSave lets a Manager save the configuration and sync a pair. Unverified: without it, both
	// need an Administrator or a ResourceAdministrator, as F5's description of the roles suggests.
	ManagersSave bool
	// Stats, if set, replaces SetStats: it returns the counters of a pool's member or, if member is
	// empty, of the virtual server. It may call the device.
	Stats func(poolOrVirtual, member string) Stats
}

// Device is one BIG-IP. It is an http.Handler for the paths below /mgmt, and safe for concurrent use.
type Device struct {
	options Options
	slots   chan struct{} // one for each write that is taking its time
	changed chan struct{}

	mu           *sync.Mutex // guards all below; the units of a pair share one
	store        *store
	saved        snapshot
	users        map[string]*user
	tokens       map[string]*token
	transactions map[int64]*transaction
	serial       int64 // of the last transaction
	faults       faults
	group        *group // nil if standalone
	stats        map[key]Stats
	writes       []Write
	requests     int
}

// New returns a running, standalone device with the partition Common, the default monitors and
// profiles, and no users.
func New(o Options) *Device {
	o.Hostname = cmp.Or(o.Hostname, "bigip1.example.com")
	o.Version = cmp.Or(o.Version, "17.1.1")
	if o.Now == nil {
		o.Now = time.Now
	}
	d := &Device{
		options: o, slots: make(chan struct{}, max(o.Writers, 1)), changed: make(chan struct{}, 1),
		mu: new(sync.Mutex), store: newStore(), users: map[string]*user{}, tokens: map[string]*token{},
		transactions: map[int64]*transaction{}, serial: o.Now().UnixMicro(), stats: map[key]Stats{},
	}
	d.saved = d.store.snapshot()
	return d
}

// Role is what a user may do in a partition.
type Role string

// The roles, by their names in the API.
const (
	Administrator         Role = "admin"          // everything, in every partition
	ResourceAdministrator Role = "resource-admin" // everything but the shell, in every partition
	Manager               Role = "manager"        // the LTM objects of a partition, but not their metadata
	Operator              Role = "operator"       // enables and disables nodes and members
	Guest                 Role = "guest"          // reads
)

// AddUser adds or replaces a user. The role holds in the partition, or in all if that is empty. A user
// of one partition also reads Common, and sees no other.
func (d *Device) AddUser(name, password string, role Role, partition string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.users[name] = &user{name: name, password: password, role: role, partition: partition}
}

// AddPartition adds a partition unless it exists, on both units of a pair, and saves the configuration.
// It panics if the name is invalid.
func (d *Device) AddPartition(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, unit := range d.units() {
		s := unit.store
		if s.get(key{partitions, name}) == nil {
			if _, err := (edit{s, root()}).create(s.kinds[partitions], "", props{"name": name}); err != nil {
				panic(err)
			}
			s.commit()
		}
		unit.saved = s.snapshot()
	}
}

// Do makes a request as an administrator at the console would: faults and delays do not apply, and
// neither Writes nor Requests counts it. The path is below /mgmt/tm, such as "ltm/pool/~k8s~web"; body
// is JSON or empty. It returns the JSON of the reply, or an error with the status and the message.
func (d *Device) Do(method, path, body string) ([]byte, error) {
	r, err := http.NewRequest(method, "https://localhost/mgmt/tm/"+strings.TrimPrefix(path, "/"), nil)
	if err != nil {
		return nil, err
	}
	c := newCall(d, r, []byte(body))
	c.user, c.console = root(), true
	reply, err := c.locked(c.route)
	if err != nil || reply == nil {
		return nil, err
	}
	return json.Marshal(reply)
}

// Write is a request that changed the configuration, saved it (path "sys/config") or synced it ("cm").
type Write struct {
	Time        time.Time
	User        string
	Method      string
	Path        string // below /mgmt/tm, such as "ltm/pool/~k8s~web/members"
	Body        string
	Transaction int64 // the transaction that it was a command of, or 0
}

// String returns the method and the path.
func (w Write) String() string { return w.Method + " " + w.Path }

// Writes returns the writes that took effect, oldest first.
func (d *Device) Writes() []Write {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.writes)
}

// Requests returns how many requests have arrived, refused ones included.
func (d *Device) Requests() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.requests
}

// Changed returns a channel for one reader. It has a value if Config may have changed since the last
// value was taken.
func (d *Device) Changed() <-chan struct{} { return d.changed }

func (d *Device) notify() {
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

// SetHealth records what the monitors found of a member. It does nothing if there is no such member.
// The device forgets it when the member is deleted and at a reboot: the member is "checking" again.
func (d *Device) SetHealth(pool, member string, up bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	k := memberKey(pool, member)
	if was, known := d.store.health[k]; d.store.get(k) != nil && (!known || was != up) {
		d.store.health[k] = up
		d.notify()
	}
}

// Dump returns the configuration without the built-in objects, one sorted line for each object: its
// kind, its name and its properties as JSON. It leaves out generations, health and counters, so that
// devices that reached one configuration in different ways have the same dump.
func (d *Device) Dump() string {
	d.mu.Lock()
	objects := d.store.snapshot()
	d.mu.Unlock()
	var lines []string
	for _, o := range objects {
		if !o.builtin {
			text, _ := json.Marshal(o.props) // they came from JSON
			lines = append(lines, fmt.Sprintf("%s %s %s\n", o.kind.path, strings.TrimSpace(o.pool+" "+o.path), text))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

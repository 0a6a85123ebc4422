package bigiptest

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// call is one request.
type call struct {
	device  *Device
	request *http.Request
	path    string // below /mgmt/tm; outside it, the whole path
	raw     []byte
	body    props // nil if raw is no JSON object
	user    *user
	phase   Phase
	console bool // see Device.Do
}

func newCall(d *Device, r *http.Request, body []byte) *call {
	c := &call{device: d, request: r, raw: body, path: strings.TrimPrefix(strings.TrimSuffix(r.URL.Path, "/"), "/mgmt/tm/")}
	// A device keeps the escapes of &, < and > as they are.
	if json.Unmarshal([]byte(strings.NewReplacer(`\u0026`, `\\u0026`, `\u003c`, `\\u003c`, `\u003e`, `\\u003e`).Replace(string(body))), &c.body) != nil {
		c.body = nil
	}
	return c
}

// ServeHTTP answers a request of iControl REST.
func (d *Device) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body []byte
	if r.Body != nil {
		var err error
		if body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, 32<<20)); err != nil {
			panic(http.ErrAbortHandler)
		}
	}
	c := newCall(d, r, body)
	reply, err := c.locked(c.serve)
	var refused *refusal
	switch {
	case errors.As(err, &refused):
		refused.send(w, r.RemoteAddr)
	case err != nil:
		panic(err) // http.ErrAbortHandler, which closes the connection
	default:
		send(w, http.StatusOK, reply)
	}
}

func send(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.WriteHeader(status)
	if body != nil {
		encoder := json.NewEncoder(w)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(body) // the client has gone
	}
}

// later is a reply that is made without the device's lock.
type later func() any

func (c *call) locked(serve func() (any, error)) (any, error) {
	reply, err := func() (any, error) {
		c.device.mu.Lock()
		defer c.device.mu.Unlock()
		return serve()
	}()
	if finish, ok := reply.(later); ok {
		reply = finish()
	}
	return reply, err
}

func (c *call) serve() (any, error) {
	d := c.device
	d.requests++
	c.phase = d.faults.next(d.options.Now())
	err := c.phase.disturbance(c.request)
	if err != nil {
		return nil, err
	}
	if c.path == "/mgmt/shared/authn/login" && c.request.Method == http.MethodPost {
		return login(c)
	}
	if c.user, err = authenticate(c); err != nil {
		return nil, err
	}
	return c.route()
}

func (c *call) route() (any, error) {
	method := c.request.Method
	if c.body == nil && method != http.MethodGet && method != http.MethodDelete {
		return nil, badRequest("Found invalid JSON body in the request.")
	}
	if !c.console && !c.user.administers() && slices.ContainsFunc(c.device.faults.denied, func(d string) bool { return strings.HasPrefix(method+" "+c.path, d) }) {
		return nil, forbidden(c)
	}
	if id, ok := below(c.path, "/mgmt/shared/authz/tokens"); ok {
		return serveTokens(c, id)
	}
	if id := c.request.Header.Get("X-F5-REST-Coordination-Id"); id != "" {
		return enqueue(c, id)
	}
	if rest, ok := below(c.path, "transaction"); ok {
		return serveTransaction(c, rest)
	}
	t, ok := parseTarget(c.device.store, c.path)
	switch {
	case !ok && method == http.MethodGet:
		return readSystem(c)
	case !ok:
		return c.write(1, func() (any, error) { return runCommand(c) })
	case method == http.MethodGet:
		return read(c, t)
	}
	return c.write(1, func() (any, error) {
		o, err := c.apply()
		if err != nil {
			c.device.store.rollback()
			return nil, err
		}
		c.log(0)
		c.device.commit()
		if o == nil {
			return nil, nil
		}
		return render(c, o), nil
	})
}

// below returns what follows a prefix of whole segments.
func below(path, prefix string) (string, bool) {
	if path == prefix {
		return "", true
	}
	return strings.CutPrefix(path, prefix+"/")
}

// write runs a write of n commands after the time that it takes, even if the client has gone by then.
// It gives up the lock while it waits.
func (c *call) write(n int, run func() (any, error)) (any, error) {
	d := c.device
	if c.console {
		return run()
	}
	if d.options.WriteDelay > 0 {
		d.mu.Unlock()
		d.slots <- struct{}{}
		time.Sleep(time.Duration(n) * d.options.WriteDelay)
		<-d.slots
		d.mu.Lock()
	}
	return d.faults.write(run)
}

// apply makes the change of a call without committing it. It returns the object, or nil if it is deleted.
func (c *call) apply() (o *object, err error) {
	e, method := edit{c.device.store, c.user}, c.request.Method
	t, ok := parseTarget(e.store, c.path)
	if !ok || t.rest != "" {
		return nil, notAllowed(method)
	}
	old, err := t.find(c)
	switch {
	case err != nil:
		return nil, err
	case c.phase == Loading: // Unverified.
		return nil, mcpdLost()
	case old == nil && method == http.MethodPost:
		o, err = e.create(t.kind, t.pool, c.body)
	case old != nil && (method == http.MethodPatch || method == http.MethodPut):
		o, err = e.modify(old, c.body, method == http.MethodPut)
	case old != nil && method == http.MethodDelete:
		err = e.delete(old)
	default:
		err = notAllowed(method)
	}
	if old == nil {
		old = o
	}
	if err == nil && !c.console {
		err = c.device.faults.check(old)
	}
	return o, err
}

func (c *call) log(transaction int64) {
	if d := c.device; !c.console {
		d.writes = append(d.writes, Write{d.options.Now(), c.user.name, c.request.Method, c.path, string(c.raw), transaction})
	}
}

func (d *Device) commit() {
	changes := d.store.commit()
	d.notify()
	if d.group != nil {
		d.group.wrote(d, changes)
	}
}

// link returns the selfLink of a path below /mgmt/tm.
func (c *call) link(path string) string {
	return "https://localhost/mgmt/tm/" + path + "?ver=" + c.device.options.Version
}

func (c *call) major() int {
	major, _, _ := strings.Cut(c.device.options.Version, ".")
	n, _ := strconv.Atoi(major)
	return n
}

// target is what a path names.
type target struct {
	kind *kind
	pool string // if the kind is members
	path string // "" for the collection
	rest string // such as "stats"
}

func parseTarget(s *store, path string) (target, bool) {
	segments := strings.Split(path, "/")
	for i := len(segments); i > 0; i-- {
		k := s.kinds[strings.Join(segments[:i], "/")]
		if k == nil || k.path == members {
			continue
		}
		t, rest := target{kind: k}.named(segments[i:])
		if k.path == pools && t.path != "" && len(rest) > 0 && rest[0] == "members" {
			t, rest = target{kind: s.kinds[members], pool: t.path}.named(rest[1:])
		}
		t.rest = strings.Join(rest, "/")
		return t, true
	}
	return target{}, false
}

// named takes the name of an object from the segments that follow a collection.
func (t target) named(segments []string) (target, []string) {
	if len(segments) == 0 || segments[0] == "stats" {
		return t, segments
	}
	if t.path = strings.ReplaceAll(segments[0], "~", "/"); t.kind.path != partitions {
		t.path = fullPath(props{"name": t.path}, "Common")
	}
	return t, segments[1:]
}

// find returns the object, or nil for a collection.
func (t target) find(c *call) (*object, error) {
	s := c.device.store
	if t.pool != "" {
		if _, err := (target{kind: s.kinds[pools], path: t.pool}).find(c); err != nil {
			return nil, err
		}
	}
	if t.path == "" {
		return nil, nil
	}
	if err := c.user.mayRead(partitionOf(t.path)); err != nil {
		return nil, err
	}
	switch o := s.get(key{t.kind.space + t.pool, t.path}); {
	case o != nil && o.kind.path == t.kind.path && c.phase != Loading:
		return o, nil
	case t.pool != "" && c.request.Method != http.MethodDelete:
		return nil, objectNotFound(t.path)
	}
	return nil, notFound(t.kind.label, strings.TrimSpace(t.pool+" "+t.path))
}

package bigiptest

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"
)

type user struct {
	name, password string
	role           Role
	partition      string // "" is all
	expired        bool   // its password
}

func root() *user { return &user{name: "root", role: Administrator} }

func (u *user) administers() bool { return u.role == Administrator || u.role == ResourceAdministrator }

func (u *user) reads(partition string) bool {
	return u.administers() || u.partition == "" || partition == u.partition || partition == "Common"
}

// mayRead refuses whether or not the object exists. Unverified: the status and the text.
func (u *user) mayRead(partition string) error {
	if u.reads(partition) {
		return nil
	}
	return invalid("01070823:3: Read Access Denied: user (%s) may not read objects in partition (%s)", u.name, partition)
}

// mayWrite checks a verb: "create", "modify" or "delete".
func (u *user) mayWrite(verb string, o *object, body props) error {
	if u.administers() {
		return nil
	}
	if p := partitionOf(cmp.Or(o.pool, o.path)); u.partition != "" && p != u.partition { // Unverified: the text.
		return invalid("01070822:3: Access Denied: User (%s) may not modify objects in partition (%s)", u.name, p)
	}
	allowed := false
	switch u.role {
	case Manager:
		if o.kind.path == virtuals && len(entries(body["metadata"])) > 0 { // recorded on TMOS 12 to 14
			return u.denied("create", "virtual_server_metadata")
		}
		allowed = strings.HasPrefix(o.kind.path, "ltm/") || o.kind.path == folders && strings.Count(o.path, "/") > 1
	case Operator:
		allowed = verb == "modify" && (o.kind.path == nodes || o.kind.path == members)
		for name := range body {
			allowed = allowed && (name == "session" || name == "state")
		}
	}
	if !allowed {
		return u.denied(verb, o.kind.class)
	}
	return nil
}

func (u *user) denied(verb, class string) error {
	return invalid("01070822:3: Access Denied: user (%s) does not have %s access to object (%s)", u.name, verb, class)
}

// forbidden is the refusal of a whole path. Its status is 401, though a new login does not help.
func forbidden(c *call) error {
	return unauthorized("Authorization failed: user=https://localhost/mgmt/shared/authz/users/%s resource=%s verb=%s uri:http://localhost:8100%[2]s",
		c.user.name, c.request.URL.Path, c.request.Method)
}

const (
	maxTokens       = 100 // of a user
	tokenTimeout    = 1200 * time.Second
	maxTokenTimeout = 36000 * time.Second
)

type token struct {
	id, user string
	start    time.Time
	timeout  time.Duration
}

func (t *token) expired(now time.Time) bool { return !now.Before(t.start.Add(t.timeout)) }

func (t *token) reply() props {
	return props{
		"token": t.id, "name": t.id, "userName": t.user, "authProviderName": "tmos",
		"user":    props{"link": "https://localhost/mgmt/shared/authz/users/" + t.user},
		"timeout": int(t.timeout.Seconds()), "startTime": t.start.Format("2006-01-02T15:04:05.000-0700"),
		"partition": "[All]", "generation": 1, "lastUpdateMicros": t.start.UnixMicro(), "expirationMicros": t.start.Add(t.timeout).UnixMicro(),
		"kind": "shared:authz:tokens:authtokenitemstate", "selfLink": "https://localhost/mgmt/shared/authz/tokens/" + t.id,
	}
}

// Tokens returns how many tokens of a user are valid. A device allows 100.
func (d *Device) Tokens(user string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.validTokens(user)
}

func (d *Device) validTokens(user string) int {
	n, now := 0, d.options.Now()
	for _, t := range d.tokens {
		if t.user == user && !t.expired(now) {
			n++
		}
	}
	return n
}

func login(c *call) (any, error) {
	d, now := c.device, c.device.options.Now()
	u := d.users[text(c.body["username"])]
	if u == nil || u.password != text(c.body["password"]) {
		return nil, unauthorized("Authentication failed.")
	}
	if u.expired {
		return nil, unauthorized("Password expired. Update password via /mgmt/shared/authz/users.")
	}
	if d.validTokens(u.name) >= maxTokens {
		return nil, &refusal{status: 400, form: restjavad, message: "user " + u.name + " has reached maximum active login tokens"}
	}
	maps.DeleteFunc(d.tokens, func(_ string, t *token) bool { return t.expired(now) })
	t := &token{id: rand.Text(), user: u.name, start: now, timeout: tokenTimeout}
	d.tokens[t.id] = t
	return props{
		"username": u.name, "loginProviderName": "tmos", "token": t.reply(), "generation": 0, "lastUpdateMicros": 0,
		"loginReference": props{"link": "https://localhost/mgmt/cm/system/authn/providers/tmos/1f44a60e-11a7-3c51-a49f-82983026b41b/login"},
	}, nil
}

func authenticate(c *call) (*user, error) {
	d := c.device
	if id := c.request.Header.Get("X-F5-Auth-Token"); id != "" {
		t := d.tokens[id]
		if t == nil {
			return nil, unauthorized("X-F5-Auth-Token does not exist.")
		}
		if t.expired(d.options.Now()) {
			return nil, unauthorized("X-F5-Auth-Token has expired.")
		}
		return d.users[t.user], nil
	}
	name, password, ok := c.request.BasicAuth()
	if !ok {
		return nil, noCredentials(c.request.URL.Path)
	}
	if u := d.users[name]; u != nil && u.password == password {
		return u, nil
	}
	return nil, &refusal{status: 401, form: html, message: "Authentication required."}
}

// serveTokens serves shared/authz/tokens, or one token. Unverified: that a user who is no administrator
// may change only the tokens of that user, and one at a time.
func serveTokens(c *call, id string) (any, error) {
	d, method := c.device, c.request.Method
	t := d.tokens[id]
	switch {
	case c.user.role != Administrator && (id == "" || t != nil && t.user != c.user.name):
		return nil, forbidden(c)
	case id == "" && method == http.MethodDelete:
		clear(d.tokens)
		return props{"kind": "shared:authz:tokens:authtokencollectionstate", "items": []any{}}, nil
	case id == "":
		return nil, notAllowed(method)
	case t == nil:
		return nil, &refusal{status: 404, form: restjavad, message: "shared/authz/tokens/" + id}
	case method == http.MethodDelete:
		delete(d.tokens, id)
	case method == http.MethodPatch:
		seconds, err := strconv.ParseUint(text(c.body["timeout"]), 10, 32)
		timeout := time.Duration(seconds) * time.Second
		if err != nil || timeout > maxTokenTimeout {
			return nil, &refusal{status: 406, form: restjavad, message: "Cannot extend token timeout beyond 36000 seconds."}
		}
		t.timeout = timeout
	}
	return t.reply(), nil
}

package bigiptest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

const (
	pool    = "ltm/pool/~k8s~web"
	member  = pool + "/members/~k8s~10.2.0.5:8080"
	virtual = "ltm/virtual/~k8s~web"
)

// client calls a device without a network.
type client struct {
	t      *testing.T
	device *bigiptest.Device
	header http.Header
}

// manager returns the manager of the partition k8s on a new device, which also has the partition other.
func manager(t *testing.T, o bigiptest.Options) client {
	d := bigiptest.New(o)
	d.AddPartition("k8s")
	d.AddPartition("other")
	return login(t, d, bigiptest.Manager)
}

func login(t *testing.T, d *bigiptest.Device, role bigiptest.Role) client {
	t.Helper()
	d.AddUser(string(role), "secret", role, "k8s")
	c := client{t, d, http.Header{}}
	reply := c.ok("POST", "/mgmt/shared/authn/login", `{"username":"`+string(role)+`","password":"secret"}`)
	return c.with("X-F5-Auth-Token", field(reply, "token", "token"))
}

func (c client) with(name, value string) client {
	c.header = c.header.Clone()
	c.header.Set(name, value)
	return c
}

// do returns the status and the body of the reply. A relative path is below /mgmt/tm.
func (c client) do(method, path, body string) string {
	if path[0] != '/' {
		path = "/mgmt/tm/" + path
	}
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.Header = c.header
	c.device.ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}

// want returns the body of a reply with a status and texts. A text after "!" must be absent.
func (c client) want(method, path, body string, status int, texts ...string) string {
	c.t.Helper()
	reply, ok := strings.CutPrefix(c.do(method, path, body), fmt.Sprint(status, " "))
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		ok = ok && strings.Contains(reply, text) != absent
	}
	if !ok {
		c.t.Fatalf("%s %s %s: want %d with %q, got %.2000s", method, path, body, status, texts, reply)
	}
	return reply
}

func (c client) ok(method, path, body string, texts ...string) string {
	c.t.Helper()
	return c.want(method, path, body, 200, texts...)
}

// service creates a monitor, a pool with one member, and a virtual server.
func (c client) service() client {
	c.t.Helper()
	c.ok("POST", "ltm/monitor/http", `{"name":"health","partition":"k8s","interval":1,"timeout":4,"send":"GET /?a\\r\\n","destination":"*:81"}`)
	c.ok("POST", "ltm/pool", `{"name":"web","partition":"k8s","monitor":"health","members":["10.2.0.5:8080"]}`)
	c.ok("POST", "ltm/virtual", `{"name":"web","partition":"k8s","destination":"192.0.2.1:80","ipProtocol":6,"pool":"web"}`)
	return c
}

// begin starts a transaction, and returns its path and a client whose requests go into it.
func (c client) begin() (string, client) {
	c.t.Helper()
	id := field(c.ok("POST", "transaction", "{}"), "transId")
	return "transaction/" + id, c.with("X-F5-REST-Coordination-Id", id)
}

func field(reply string, names ...string) string {
	var v any
	decoder := json.NewDecoder(strings.NewReader(reply))
	decoder.UseNumber()
	if err := decoder.Decode(&v); err != nil {
		return err.Error()
	}
	for _, name := range names {
		object, _ := v.(map[string]any)
		v = object[name]
	}
	return fmt.Sprint(v)
}

func equal(t *testing.T, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("got  %v\nwant %s", got, want)
	}
}

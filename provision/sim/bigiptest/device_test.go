package bigiptest_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

const (
	save   = `{"command":"save"}`
	syncTo = `{"command":"run","utilCmdArgs":"config-sync to-group failover"}`
)

func TestRoles(t *testing.T) {
	c := manager(t, bigiptest.Options{}).service()
	admin := login(t, c.device, bigiptest.Administrator)
	admin.ok("POST", "ltm/pool", `{"name":"/other/theirs"}`)
	admin.ok("POST", "ltm/pool", `{"name":"shared"}`)

	c.ok("GET", "ltm/pool", "", "/Common/shared", "/k8s/web", "!theirs")
	c.want("GET", "ltm/pool/~other~theirs", "", 400, "Read Access Denied")
	c.want("POST", "ltm/pool", `{"name":"bare"}`, 400, "Access Denied")
	c.want("POST", "ltm/pool/~Common~shared/members", `{"name":"/k8s/10.2.0.5:80"}`, 400, "Access Denied")
	c.want("POST", pool+"/members", `{"name":"10.2.0.7:80"}`, 400, "partition (Common)")
	c.want("DELETE", "auth/partition/k8s", "", 400, "Access Denied")
	c.want("PATCH", virtual, `{"metadata":[{"name":"a"}]}`, 400, "virtual_server_metadata")
	c.want("POST", "sys/config", save, 400, "Access Denied")
	c.want("POST", "cm", syncTo, 400, "Access Denied")
	c.want("POST", "util/bash", `{"command":"run"}`, 401, "Authorization failed: user=")
	manager(t, bigiptest.Options{ManagersSave: true}).ok("POST", "sys/config", save, "tm:sys:config:savestate")

	operator := login(t, c.device, bigiptest.Operator)
	operator.ok("PATCH", member, `{"session":"user-disabled"}`)
	operator.want("PATCH", member, `{"ratio":2}`, 400, "Access Denied")
	login(t, c.device, bigiptest.Guest).want("PATCH", member, `{"session":"user-enabled"}`, 400, "Access Denied")
}

func TestTokensAndTransactionsExpire(t *testing.T) {
	now := time.Now()
	c := manager(t, bigiptest.Options{Now: func() time.Time { return now }})
	const path, right = "/mgmt/shared/authn/login", `{"username":"manager","password":"secret"}`
	c.want("POST", path, `{"username":"manager","password":"wrong"}`, 401, "Authentication failed.")
	c.with("X-F5-Auth-Token", "").want("GET", "sys", "", 401, "no user authentication header")
	first := c
	for range 99 {
		c = login(t, c.device, bigiptest.Manager)
	}
	c.want("POST", path, right, 400, "maximum active login tokens")
	token := "/mgmt/shared/authz/tokens/" + c.header.Get("X-F5-Auth-Token")
	c.want("PATCH", token, `{"timeout":36001}`, 406)
	c.ok("PATCH", token, `{"timeout":36000}`)
	_, in := c.begin()

	now = now.Add(20 * time.Minute)
	first.want("GET", "sys", "", 401, "has expired")
	in.want("DELETE", pool, "", 404, "Transaction")
	equal(t, c.device.Tokens("manager"), "1")
	c.ok("DELETE", token, "")
	c.want("GET", "sys", "", 401, "does not exist")
	c = login(t, c.device, bigiptest.Manager)
	c.device.ExpireTokens()
	c.want("GET", "sys", "", 401, "has expired")
}

func TestRestart(t *testing.T) {
	now := time.Now()
	c := manager(t, bigiptest.Options{Now: func() time.Time { return now }}).service()
	c.device.Restart(time.Second)
	func() {
		defer func() { equal(t, recover(), http.ErrAbortHandler.Error()) }()
		c.do("GET", pool, "")
	}()
	for _, r := range []struct {
		status int
		text   string
	}{{503, "<html>"}, {404, "not registered"}, {500, "mcpd has been lost"}, {401, "does not exist"}} {
		now = now.Add(time.Second)
		c.want("GET", pool, "", r.status, r.text)
	}
	c = login(t, c.device, bigiptest.Manager)
	c.want("GET", pool, "", 404, "01020036")
	c.ok("GET", "ltm/pool", "", "!items")
	c.ok("GET", "sys/ready", "", `"configReady":{"description":"no"}`)
	now = now.Add(time.Second)
	c.ok("GET", "sys/ready", "", `"configReady":{"description":"yes"}`)

	c.device.Disturb(bigiptest.Busy, 1)
	c.want("GET", pool, "", 503, "asynchronous task")
	c.ok("GET", pool, "")
}

func TestRebootLosesWhatIsNotSaved(t *testing.T) {
	c := manager(t, bigiptest.Options{ManagersSave: true}).service()
	c.device.SetHealth("/k8s/web", "/k8s/10.2.0.5:8080", true)
	c.ok("POST", "sys/config", save)
	saved := c.device.Dump()
	c.ok("DELETE", virtual, "")
	c.device.Reboot()
	equal(t, c.device.Dump(), saved)
	c = login(t, c.device, bigiptest.Manager)
	c.ok("GET", member, "", `"generation":1,`, `"state":"checking"`)
	c.want("DELETE", pool, "", 400, "in use")
}

func TestFailedWrites(t *testing.T) {
	c := manager(t, bigiptest.Options{})
	create := func(name string, status int) {
		t.Helper()
		c.want("POST", "ltm/pool", `{"name":"/k8s/`+name+`"}`, status)
	}
	c.device.FailWrite(2, false)
	create("a", 200)
	create("b", 500)
	create("b", 200)
	c.device.FailWrite(1, true)
	create("c", 500)
	create("c", 409)
	c.device.Refuse("bad")
	create("too-bad", 400)
	c.device.Refuse()
	create("too-bad", 200)
}

func TestWritesTakeTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := manager(t, bigiptest.Options{WriteDelay: 40 * time.Millisecond, Writers: 2})
		began := time.Now()
		var writers sync.WaitGroup
		for i := range 6 {
			writers.Go(func() { c.do("POST", "ltm/pool", fmt.Sprintf(`{"name":"/k8s/p%d"}`, i)) })
		}
		synctest.Wait()
		c.ok("GET", "ltm/pool", "", "!items")
		writers.Wait()
		equal(t, fmt.Sprint(len(c.device.Writes()), time.Since(began)), "6 120ms")
	})
}

func pair(t *testing.T, o bigiptest.PairOptions) (a, b client) {
	a = manager(t, bigiptest.Options{Hostname: "a", ManagersSave: true})
	b = manager(t, bigiptest.Options{Hostname: "b", ManagersSave: true})
	bigiptest.Pair(a.device, b.device, o)
	return a, b
}

func TestPair(t *testing.T) {
	a, b := pair(t, bigiptest.PairOptions{})
	a.ok("GET", "cm/failover-status", "", "ACTIVE")
	b.ok("GET", "cm/failover-status", "", "STANDBY")
	a.service()
	b.want("GET", pool, "", 404)
	b.ok("GET", "cm/sync-status", "", "Changes Pending", "Synchronize a to group failover")
	b.ok("POST", "ltm/pool", `{"name":"/k8s/lost"}`)
	b.ok("GET", "cm/sync-status", "", "conflict")
	a.ok("POST", "cm", syncTo)
	equal(t, b.device.Dump(), a.device.Dump())
	b.ok("GET", "ltm/pool", "", "web", "!lost")
	b.ok("GET", "cm/sync-status", "", "In Sync")

	a.device.Failover()
	equal(t, []bool{a.device.Config().Active, b.device.Config().Active}, "[false true]")
	b.device.SetPhase(bigiptest.Off)
	a.ok("GET", "cm/device/~Common~a", "", `"failoverState":"active"`, `"selfDevice":"true"`)
	a.ok("GET", "cm/sync-status", "", "Disconnected")
}

func TestPairThatSyncsByItself(t *testing.T) {
	a, b := pair(t, bigiptest.PairOptions{AutoSync: true})
	a.service().ok("DELETE", virtual, "")
	equal(t, b.device.Dump(), a.device.Dump())
	b.ok("GET", "cm/sync-status", "", "In Sync")
}

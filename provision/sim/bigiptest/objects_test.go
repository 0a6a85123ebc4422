package bigiptest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func TestShapes(t *testing.T) {
	c := manager(t, bigiptest.Options{})
	c.ok("GET", "ltm/pool/", "", `"tm:ltm:pool:poolcollectionstate"`, "!items")
	c.service()
	c.ok("GET", pool, "", `"selfLink":"https://localhost/mgmt/tm/ltm/pool/~k8s~web?ver=17.1.1"`, `"monitor":"/k8s/health"`, "!description", "!items")
	c.ok("GET", pool+"?expandSubcollections=true", "", `"fullPath":"/k8s/10.2.0.5:8080"`)
	c.ok("GET", virtual, "", `"destination":"/k8s/192.0.2.1:80"`, `"ipProtocol":"tcp"`, `"enabled":true`, "!fastL4")
	c.ok("GET", virtual+"/profiles", "", `"fullPath":"/Common/fastL4"`)
	c.ok("PATCH", virtual, `{"disabled":true,"profiles":["http"],"pool":"none"}`, `"disabled":true`, `!"enabled":`, `!"pool"`)
	c.ok("GET", virtual+"/profiles", "", `"fullPath":"/Common/tcp"`, "!fastL4")
	c.ok("PATCH", pool, `{"reselect-tries":"2","monitor":"min 1 of  health /Common/tcp"}`, `"reselectTries":2`, `"min 1 of { /k8s/health /Common/tcp }"`)
	c.ok("PUT", pool, `{"description":"x"}`, `"reselectTries":0`, `!"monitor"`)
	c.ok("POST", "ltm/profile/fastl4", `{"name":"/k8s/long","idleTimeout":600}`, `"idleTimeout":"600"`, `"defaultsFrom":"/Common/fastL4"`)
	c.ok("POST", "ltm/virtual", `{"name":"/k8s/six","destination":"2001:db8::1%2.0"}`, `"/k8s/2001:db8::1%2.any"`, `"translatePort":"disabled"`, `"::/0"`)
	c.ok("GET", "ltm/virtual-address/~k8s~2001:db8::1%252", "", "db8::1%252?ver")
	c.ok("POST", "sys/folder", `{"name":"sub","partition":"k8s"}`)
	c.ok("POST", "ltm/pool", `{"name":"sub/x","partition":"k8s"}`, `"subPath":"sub"`, "~k8s~sub~x")

	manager(t, bigiptest.Options{Version: "13.1.3"}).service().ok("GET", pool, "", `"monitor":"/k8s/health "`)
}

func TestRefusalsChangeNothing(t *testing.T) {
	c := manager(t, bigiptest.Options{}).service()
	admin := login(t, c.device, bigiptest.Administrator)
	admin.ok("POST", "ltm/pool", `{"name":"/other/theirs","members":["10.9.0.1:80"]}`)
	before, writes := c.device.Dump(), len(c.device.Writes())
	for _, r := range []struct {
		method, path, body string
		status             int
		text               string
	}{
		{"GET", "ltm/pool/~k8s~x", "", 404, "01020036:3: The requested Pool (/k8s/x) was not found."},
		{"GET", "ltm/monitor/tcp/~k8s~health", "", 404, "01020036"},
		{"PATCH", pool + "/members/~k8s~10.2.0.6:80", `{"ratio":2}`, 404, "Object not found"},
		{"POST", "ltm/pool", `{"name":"/k8s/web"}`, 409, "01020066"},
		{"POST", "ltm/monitor/tcp", `{"name":"/k8s/health"}`, 409, "01020066"},
		{"POST", "ltm/pool", `{"name":"/none/web"}`, 400, "folder (/none) was not found"},
		{"POST", "ltm/pool", `{"name":"/k8s/<x>"}`, 400, "HTML Tag-like"},
		{"POST", "ltm/pool", `{"name":"/k8s/x","members":["10.2.0.6:80","10.9.0.1:80"]}`, 400, "0107176c:3: Invalid Node"},
		{"POST", "ltm/pool", `[`, 400, "invalid JSON"},
		{"POST", "ltm/virtual", `{"name":"/k8s/x","destination":"192.0.2.1:80","ipProtocol":"tcp"}`, 400, "01070333"},
		{"POST", "ltm/virtual", `{"name":"/other/x","destination":"192.0.2.1:81"}`, 400, "0107176c:3: Invalid Virtual Address"},
		{"PATCH", virtual, `{"pool":"/other/theirs","destination":"192.0.2.2:80"}`, 400, "01070726"},
		{"PATCH", virtual, `{"pool":"/k8s/x"}`, 400, "pool (/k8s/x) was not found"},
		{"PATCH", virtual, `{"profiles":["fastL4","http"]}`, 400, "01070095"},
		{"PATCH", virtual, `{"profiles":["udp"]}`, 400, "incompatible with its protocol"},
		{"PATCH", virtual, `{"source":"::/0"}`, 400, "invalid property value"},
		{"PATCH", virtual, `{"sourceAddressTranslation":{"type":"snat","pool":"x"}}`, 400, "0107163f"},
		{"PATCH", pool, `{"unknown":1}`, 400, "one or more properties"},
		{"PATCH", member, `{"state":"checking"}`, 400, `invalid property value \"state\":\"checking\"`},
		{"PATCH", "ltm/node/~k8s~10.2.0.5", `{"address":"10.2.0.6"}`, 400, "may not be specified"},
		{"PATCH", "ltm/monitor/http/~k8s~health", `{"destination":"*:82"}`, 400, "Cannot modify"},
		{"DELETE", pool, "", 400, "01070265"},
		{"DELETE", "ltm/monitor/http/~k8s~health", "", 400, "01070265"},
		{"DELETE", "ltm/node/~k8s~10.2.0.5", "", 400, "01070110:3: Node address '/k8s/10.2.0.5' is referenced by a member of pool '/k8s/web'."},
		{"DELETE", "auth/partition/k8s", "", 400, "0107082a"},
	} {
		admin.want(r.method, r.path, r.body, r.status, r.text)
	}
	equal(t, c.device.Dump(), before)
	equal(t, c.device.Writes()[writes:], "[]")
}

func TestNodesStayAndVirtualAddressesGo(t *testing.T) {
	c := manager(t, bigiptest.Options{}).service()
	c.ok("PATCH", virtual, `{"destination":"192.0.2.2:80"}`)
	c.ok("GET", "ltm/virtual-address", "", "192.0.2.2", "!192.0.2.1")
	for _, path := range []string{virtual, pool, "ltm/monitor/http/~k8s~health"} {
		equal(t, c.ok("DELETE", path, ""), "")
	}
	c.ok("GET", "ltm/virtual-address", "", "!items")
	c.ok("DELETE", "ltm/node/~k8s~10.2.0.5", "")
	equal(t, c.device.Dump(), manager(t, bigiptest.Options{}).device.Dump())
}

func TestMemberSessionAndState(t *testing.T) {
	c := manager(t, bigiptest.Options{}).service()
	is := func(session, state string, accepts bool) {
		t.Helper()
		c.ok("GET", member, "", `"session":"`+session+`"`, `"state":"`+state+`"`)
		p, _ := c.device.Pool("/k8s/web")
		equal(t, p.Members[0].Accepts(), fmt.Sprint(accepts))
		equal(t, len(c.device.Changed()), "1")
		<-c.device.Changed()
	}
	is("monitor-enabled", "checking", false)
	c.device.SetHealth("/k8s/web", "/k8s/10.2.0.5:8080", true)
	is("monitor-enabled", "up", true)
	c.ok("PATCH", member, `{"session":"user-disabled"}`)
	is("user-disabled", "up", false)
	c.ok("PATCH", member, `{"session":"user-enabled","state":"user-down"}`)
	is("monitor-enabled", "user-down", false)
	c.ok("DELETE", member, "")
	c.ok("POST", pool+"/members", `{"name":"10.2.0.5:8080","partition":"k8s"}`)
	is("monitor-enabled", "checking", false)
	c.ok("PATCH", pool, `{"monitor":"none"}`)
	is("user-enabled", "unchecked", true)
}

func TestConfig(t *testing.T) {
	c := manager(t, bigiptest.Options{AssumeUp: true}).service()
	c.ok("POST", "ltm/persistence/source-addr", `{"name":"/k8s/sticky","timeout":60}`)
	c.ok("POST", "ltm/rule", `{"name":"/k8s/r","apiAnonymous":"when X {}"}`)
	c.ok("POST", "ltm/data-group/internal", `{"name":"/k8s/g","type":"ip","records":[{"name":"10.0.0.1"},{"name":"10.1.0.0/16","data":"x"}]}`)
	c.ok("PATCH", virtual, `{"persist":[{"name":"sticky"}],"rules":["r"],"source":"10.0.0.0/8","sourceAddressTranslation":{"type":"automap"}}`)
	got := c.device.Config()
	equal(t, got.Virtuals, "map[/k8s/web:{/k8s/web  192.0.2.1:80 tcp 10.0.0.0/8 /k8s/web automap 1m0s 5m0s true false [/Common/fastL4] [/k8s/r]}]")
	equal(t, got.Pools, "map[/k8s/web:{/k8s/web  [/k8s/health] 1 round-robin none 0 [{/k8s/10.2.0.5:8080  10.2.0.5:8080 [/k8s/health] monitor-enabled up}]}]")
	equal(t, got.Monitors["/k8s/health"], "{/k8s/health http 1s 4s 81 GET /?a\r\n }")
	equal(t, got.Rules, "map[/k8s/r:when X {}]")
	equal(t, got.DataGroups, "map[/k8s/g:map[10.0.0.1/32: 10.1.0.0/16:x]]")
	equal(t, c.device.Writes()[:2], "[POST ltm/monitor/http POST ltm/pool]")
}

func TestStats(t *testing.T) {
	c := manager(t, bigiptest.Options{AssumeUp: true}).service()
	c.ok("POST", pool+"/members", `{"name":"/k8s/fd00::6.80","session":"user-disabled"}`)
	c.device.SetStats("/k8s/web", "/k8s/10.2.0.5:8080", bigiptest.Stats{Connections: 3})
	c.device.SetStats("/k8s/web", "/k8s/fd00::6.80", bigiptest.Stats{Connections: 4})
	c.device.SetStats("/k8s/web", "", bigiptest.Stats{BytesIn: 2, Requests: 9})
	c.ok("GET", member+"/stats", "", `"serverside.curConns":{"value":3}`, `"monitorStatus":{"description":"up"}`, "!fd00")
	c.ok("GET", pool+"/members/stats", "", `{"value":3}`, `{"value":4}`, `"addr":{"description":"fd00::6"}`)
	c.ok("GET", pool+"/stats", "", `"serverside.curConns":{"value":7}`, `"activeMemberCnt":{"value":1}`)
	c.ok("GET", "ltm/virtual/stats", "", `"clientside.bitsIn":{"value":16}`, `"totRequests":{"value":0}`)
	c.ok("PATCH", virtual, `{"profiles":["tcp","http"]}`)
	c.ok("GET", "ltm/virtual/stats", "", `"totRequests":{"value":9}`)

	c = manager(t, bigiptest.Options{Stats: func(string, string) bigiptest.Stats {
		return bigiptest.Stats{Connections: int64(len(c.device.Config().Pools))}
	}}).service()
	c.ok("GET", member+"/stats", "", `"serverside.curConns":{"value":1}`)
}

func TestThousandPoolsInPages(t *testing.T) {
	c := manager(t, bigiptest.Options{})
	for p := range 1000 {
		var members []string
		for m := 10 * p; m < 10*p+10; m++ {
			members = append(members, fmt.Sprintf(`"10.2.%d.%d:80"`, m/256, m%256))
		}
		c.ok("POST", "ltm/pool", fmt.Sprintf(`{"name":"/k8s/p%d","members":[%s]}`, p, strings.Join(members, ",")))
	}
	if _, err := c.device.Do("POST", "ltm/pool", `{"name":"shared","members":["10.3.0.1:80"]}`); err != nil {
		t.Fatal(err)
	}
	pages, members := 0, 0
	for next := "ltm/pool?$filter=partition+eq+k8s&$top=300&$select=membersReference&expandSubcollections=true"; next != "<nil>"; pages++ {
		reply := c.ok("GET", next, "", "!allowNat")
		members += strings.Count(reply, `"address"`)
		next = strings.TrimPrefix(field(reply, "nextLink"), "https://localhost")
	}
	equal(t, []int{pages, members}, "[4 10000]")
}

func TestTransactionIsAllOrNothing(t *testing.T) {
	c := manager(t, bigiptest.Options{AssumeUp: true}).service()
	c.device.SetHealth("/k8s/web", "/k8s/10.2.0.5:8080", false)
	const commit = `{"state":"VALIDATING"}`
	before := c.device.Dump()

	path, in := c.begin()
	c.want("PATCH", path, commit, 404, "no command to commit")
	in.ok("DELETE", member, "", `"commandId":1`)
	in.ok("DELETE", pool, "", `"commandId":2`)
	c.want("PATCH", path, commit, 400, "transaction failed:01070265")
	c.ok("GET", member, "", `"state":"down"`)

	path, in = c.begin()
	in.ok("DELETE", virtual, "")
	in.ok("DELETE", pool, "")
	c.ok("PATCH", path, `{"state":"VALIDATING","validateOnly":true}`)
	equal(t, c.device.Dump(), before)
	c.ok("PATCH", path, commit, "COMPLETED")
	equal(t, c.device.Config().Pools, "map[]")
	equal(t, c.device.Writes()[3:], "[DELETE "+virtual+" DELETE "+pool+"]")
}

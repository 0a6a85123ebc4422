package ltm

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

func recorded[T any](t *testing.T, name string) (into T) {
	text, err := os.ReadFile("testdata/recorded/" + name + ".json")
	if err == nil {
		err = json.Unmarshal(text, &into)
	}
	if err != nil {
		t.Fatal(err)
	}
	return into
}

func TestRecordedObjectsAreDecoded(t *testing.T) {
	data := recorded[struct{ Virtuals, Pools, Monitors []item }](t, "bigip_data")
	virtual, pool := data.Virtuals[1].object(kindVirtual, ""), data.Pools[1].object(kindPool, "")
	profiles := item{virtualItem: virtualItem{ProfilesReference: recorded[struct{ Items []profileItem }](t, "ltm_virtual_profiles_GET")}}
	offline := recorded[struct{ Members []memberItem }](t, "bigip-members").Members[0].member("")
	for want, got := range map[string][]any{
		"[10.190.6.7 0.0.0.0/0 /test/pool1 none]": {
			destinationAddress(virtual.settings["destination"]), virtual.source(), virtual.settings["pool"], virtual.settings["sourceAddressTranslation"],
		},
		"[/Common/tcp 5.6.7.8:30001 down false]":     {pool.settings["monitor"], pool.members[0].addr, pool.members[0].state, pool.members[0].closed()},
		"[192.168.200.2:80 true]":                    {offline.addr, offline.offline()},
		"[[{/Common/http all } {/Common/tcp all }]]": {profiles.object(kindVirtual, "").profiles},
		"[map[timeout:180]]":                         {recorded[struct{ Items []item }](t, "persistence_source-addr_GET").Items[0].object(kindPersistence, "").settings},
		"[ 0]":                                       {recorded[item](t, "create_pool_response").object(kindPool, "").settings["monitor"], len(recorded[item](t, "create_pool_response").MembersReference.Items)},
	} {
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

// The simulation lets the client in. The lists are those of real devices.
func TestRecordedListsAreLoaded(t *testing.T) {
	data := recorded[map[string]json.RawMessage](t, "bigip_data")
	answers := map[string]any{
		"ltm/virtual": map[string]any{"items": data["virtuals"]}, "ltm/pool": map[string]any{"items": data["pools"]}, "ltm/node": map[string]any{"items": data["nodes"]},
		"ltm/virtual-address": recorded[any](t, "ltm_virtual_addresses_GET"), "cm/sync-status": recorded[any](t, "cm_sync_status_GET"),
		"ltm/persistence/source-addr": recorded[any](t, "persistence_source-addr_GET"),
	}
	b := newBench(t, usual())
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer, is := answers[strings.TrimPrefix(r.URL.Path, "/mgmt/tm/")]; is {
			_ = json.NewEncoder(w).Encode(answer)
			return
		}
		b.device.ServeHTTP(w, r)
	}))
	defer server.Close()
	client, err := icontrol.New(icontrol.Config{URL: server.URL, User: "drover", Password: "password", CA: pemOf(server)})
	b.must(err)
	b.Balancer = New([]*icontrol.Client{client}, "k8s", "cluster-1", Options{})
	b.must(b.Load(t.Context()))
	if got := fmt.Sprint(b.Taken()); got != "[10.190.1.2 10.190.6.7 10.190.6.8 192.168.100.10]" || len(b.Services()) > 0 {
		t.Errorf("taken: %s; Services: %v", got, b.Services())
	}
	if status, err := client.SyncStatus(t.Context()); err != nil || status.Status != "Standalone" {
		t.Errorf("got %+v, %v", status, err)
	}
}

package cli_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// sessions is what a BIRD says: one with a host, one with a BIG-IP, one with a peer that the
// inventory does not name.
const sessions = `BIRD 1.6.8 ready.
name     proto    table    state  since       info
Mesh_10_64_1_1 BGP      master   up     16:59:04    Established
Global_10_99_0_5 BGP      master   start  16:59:01    Active        Socket: Connection refused
Node_10_90_0_7 BGP      master   down   16:59:01
`

// What commands write keeps to the schemas that they print: of bare hosts, of a cluster,
// and of one with a host that is off and another that the inventory does not name.
func TestOutputsKeepToTheirSchemas(t *testing.T) {
	drover := filepath.Join(build(t), "drover")
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 2})
	for _, h := range f.Hosts {
		h.Machine.HandleScript("# drover bird", func(*hosttest.State, hosttest.Call) host.Result {
			return host.Result{Stdout: []byte(sessions)}
		})
		h.Machine.HandleScript("# drover certs", func(s *hosttest.State, _ hosttest.Call) host.Result {
			const ca = "/etc/kubernetes/pki/ca.crt"
			return host.Result{Stdout: []byte("@@drover-certs@@ file " + ca + "\n" + s.Files[ca].Content + "@@drover-certs@@ end\n")}
		})
	}
	run := func(args ...string) string {
		t.Helper()
		out, err := f.Command(drover, args...).Output()
		if exit := (*exec.ExitError)(nil); err != nil && (!errors.As(err, &exit) || len(out) == 0) {
			t.Fatalf("%v: %v", args, err)
		}
		return string(out)
	}
	commands := []string{"plan", "status", "bgp status", "lock show", "history", "preflight", "certs", "bigip services"}
	schemas := map[string]string{}
	for _, c := range commands {
		schemas[c] = run(append(strings.Fields(c), "schema")...)
		if err := keepsTo(t, []byte(schemas[c]), []byte(`{"schema_version": 1, "cluster": 7, "runs": 7}`)); err == nil {
			t.Errorf("the schema of %s lets anything through", c)
		}
	}
	check := func(when string, words map[string]string) {
		t.Helper()
		for _, c := range commands {
			out := run(append(strings.Fields(c), "-o", "json")...)
			if err := keepsTo(t, []byte(schemas[c]), []byte(out)); err != nil {
				t.Errorf("%s, %s: %v\n%s", c, when, err, out)
			}
			if !strings.Contains(out, words[c]) {
				t.Errorf("%s, %s: no %s\n%s", c, when, words[c], out)
			}
		}
	}
	check("before there is a cluster", map[string]string{"plan": `"standing": "new"`, "status": `"standing": "new"`})
	run("apply", "--auto-approve")
	check("when all is well", map[string]string{
		"plan": `"uid": "`, "status": `"leader": "`, "history": `"outcome": "done"`, "lock show": `"released": true`,
		"bgp status": `"peer": "10.90.0.7"`, "certs": `"renewed_by": "nothing"`,
	})

	inventory := filepath.Join(f.Dir, "inventory.hcl")
	text, err := os.ReadFile(inventory)
	if err != nil {
		t.Fatal(err)
	}
	more := "bigip \"f5-a\" {\n  peer_address = \"10.99.0.5\"\n  manage = \"manual\"\n}\n"
	if err := os.WriteFile(inventory, append(text, more...), 0o600); err != nil {
		t.Fatal(err)
	}
	f.PowerOff("kube-node-2")
	check("when something is wrong", map[string]string{
		"plan": `"by_hand": [`, "status": `"away": "`, "bgp status": `"reason": "Socket: Connection refused"`,
	})
}

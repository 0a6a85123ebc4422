package observed

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// The cluster is the one whose keys a master holds, and not the one that this run would have
// begun.
func TestReadKeys(t *testing.T) {
	held, err := trust.Generate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	machine := hosttest.New(t, "m")
	machine.HandleScript("# drover bundle", func(*hosttest.State, hosttest.Call) host.Result {
		var out bytes.Buffer
		for _, f := range trust.Files() {
			fmt.Fprintf(&out, "@@drover-bundle@@ %s\n%s", f.Path, held.Content(f.Path))
		}
		fmt.Fprintln(&out, "@@drover-bundle@@ end")
		return host.Result{Stdout: out.Bytes()}
	})
	machine.HandleScript("# drover trust", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: 127} })
	source := connected(t, "m", machine)
	for _, test := range []struct {
		verdict identity.Result
		uid     string
		read    bool
	}{
		{identity.Result{Phase: identity.New}, "", false},
		{identity.Result{Phase: identity.Beginning, CAHolder: "m"}, held.UID(), true},
	} {
		made, err := trust.Generate(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		c := collector{Source: source, want: Request{Keys: made}, State: &State{Result: test.verdict}}
		if err := c.readKeys(t.Context()); err != nil {
			t.Fatal(err)
		}
		if c.UID != test.uid || (made.UID() == held.UID()) != test.read || (c.KeysRead != nil) != test.read {
			t.Errorf("%+v: UID %q, keys of %q, read because %v", test.verdict, c.UID, made.UID(), c.KeysRead)
		}
	}
}

package bgp

import (
	"fmt"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

func TestARefusalOfImishIsToldWithoutThePassword(t *testing.T) {
	shell := hosttest.New(t, "f5-a")
	shell.Handle("imish", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Stdout: []byte("f5-a[0]#neighbor g password hunter2\n% Cannot set hunter2\n")}
	})
	if got := fmt.Sprint(Enter(t.Context(), shell, []string{"neighbor g password hunter2"}, "hunter2")); got != "f5-a: imish refuses a line: % Cannot set ***" {
		t.Error(got)
	}
}

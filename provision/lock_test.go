package provision

import (
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A run looks again while the masters are still being told that it has begun; one that
// comes to nothing under the lock is not remembered.
func TestWhatTheMastersAreTold(t *testing.T) {
	machine := hosttest.New(t, "m")
	machine.HandleScript("# drover probe", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: 1} }) // its epoch stays unknown
	server := hosttest.Serve(t, machine, hosttest.Config{})
	c := &inventory.Cluster{Name: "one", KubeMasters: []inventory.Host{servedAs("m", server)}}
	s := NewClient(c, withoutConfig())
	defer s.Close()
	state := s.ReadLock(t.Context())
	lock := func() *Lock {
		l, err := s.Lock(t.Context(), state, LockRequest{Reason: "test", Lease: time.Minute})
		if err != nil {
			t.Fatal(err, state.Unreachable)
		}
		return l
	}
	lock().Release()
	l := lock()
	l.recordStart()
	l.run.Outcome = history.Done
	s.ReadLock(t.Context()) // the race detector watches
	l.Release()
	runs, err := history.Read(t.Context(), s.fleet.Reader("m"))
	if err != nil || len(runs) != 2 || runs[0].Outcome != history.Begun || runs[1].Outcome != history.Done {
		t.Errorf("%+v, %v", runs, err)
	}
}

// servedAs is a host of an inventory that a test's server answers for.
func servedAs(name string, s *hosttest.Server) inventory.Host {
	return inventory.Host{Name: name, SSH: inventory.SSH{
		Address: s.Address, Port: s.Port, User: "root", IdentityFile: s.KeyFile, KnownHosts: s.KnownHosts,
	}}
}

// withoutConfig are options that see nothing of who runs the tests.
func withoutConfig() Options {
	return Options{Options: fleet.Options{SSH: ssh.Options{ConfigFiles: []string{}}}}
}

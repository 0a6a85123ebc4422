package fleet

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// serve has a new machine answer as a host.
func serve(t *testing.T, name string) (inventory.Host, *hosttest.Server) {
	s := hosttest.Serve(t, hosttest.New(t, name), hosttest.Config{})
	return inventory.Host{Name: name, SSH: inventory.SSH{
		Address: s.Address, Port: s.Port, User: "root", IdentityFile: s.KeyFile, KnownHosts: s.KnownHosts,
	}}, s
}

func open(t *testing.T, c *inventory.Cluster) *Fleet {
	f := New(c, Options{SSH: ssh.Options{ConfigFiles: []string{}}})
	t.Cleanup(f.Close)
	return f
}

// A connection stays while others are connected to: the fleet's lock may be held over it.
func TestConnectionsStay(t *testing.T) {
	f := open(t, &inventory.Cluster{Name: "one"})
	connect := func(h inventory.Host) error {
		return f.ConnectAll(t.Context(), []inventory.Host{h}, nil)[h.Name]
	}
	a, _ := serve(t, "a")
	b, server := serve(t, "b")
	if err := errors.Join(connect(a), connect(b)); err != nil {
		t.Fatal(err)
	}
	first := f.Reader("a")
	c := b
	c.Name = "c"
	server.Vanish(true)
	if err := connect(c); err == nil || f.Connected("c") {
		t.Error("c is not there, and was connected to")
	}
	if err := connect(a); err != nil || f.Reader("a") != first {
		t.Errorf("a was connected to anew: %v", err)
	}
}

// A host can be changed only with the fleet's lock.
func TestWriter(t *testing.T) {
	h, _ := serve(t, "a")
	f := open(t, &inventory.Cluster{Name: "one"})
	if _, err := f.Connect(t.Context(), h); err != nil {
		t.Fatal(err)
	}
	if _, writes := f.Reader("a").(host.Writer); writes {
		t.Error("a reader writes")
	}
	if _, err := f.Writer("a", nil); !errors.Is(err, ErrNotLocked) {
		t.Errorf("without the lock: %v", err)
	}
	write := func(held *lock.Lease) error {
		w, err := f.Writer("a", held)
		if err != nil {
			return err
		}
		return w.WriteFile(t.Context(), "/etc/x", nil, host.FileMeta{Mode: 0o644})
	}
	if err := write(lock.Unfenced(t.Context(), lock.Claim{})); err != nil {
		t.Errorf("where no other can have it: %v", err)
	}
	held, err := lock.Fleet{Masters: []lock.Conn{f.Claims("a")}, Quorum: lock.Quorum{Declared: []string{"a"}}}.
		Acquire(t.Context(), lock.Request{Claim: lock.NewClaim("run", "test")})
	if err != nil {
		t.Fatal(err)
	}
	if err := write(held); err != nil {
		t.Errorf("with the lock: %v", err)
	}
	held.Release(context.Background())
	var lost *lock.LostError
	if err := write(held); !errors.As(err, &lost) {
		t.Errorf("after it was given back: %v", err)
	}
}

// What cannot be looked at says so.
func TestReaderWithoutAConnection(t *testing.T) {
	f := open(t, &inventory.Cluster{Name: "one"})
	_, probe := f.Reader("a").Probe(t.Context(), host.Cmd{Argv: []string{"true"}})
	_, dial := f.Reader("a").DialContext(t.Context(), "tcp", "10.0.0.1:6443")
	for _, err := range []error{probe, dial} {
		if err == nil || !strings.Contains(err.Error(), "a: there is no connection") {
			t.Errorf("%v", err)
		}
	}
}

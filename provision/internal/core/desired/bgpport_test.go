package desired

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/wait"
)

// farEnd is a BIG-IP that connects to hosts.
type farEnd struct {
	shell
	said string // by its system; "": there is no answer
	cut  bool   // n1 does not answer either
}

func (f farEnd) DialContext(ctx context.Context, _, to string) (net.Conn, error) {
	if to == "10.90.0.21:179" && !f.cut {
		return nil, &host.TunnelError{Message: "connection refused"}
	}
	if f.said == "" {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	return nil, &host.TunnelError{Message: f.said, Forbidden: f.said == "forbidden"}
}

// A host whose sessions wait for an answer tells of whom, by their names.
func TestPeersWithoutAnAnswer(t *testing.T) {
	b := &builder{Inputs: Inputs{Cluster: &inventory.Cluster{
		KubeNodes: []inventory.Host{{Name: "n1", Address: netip.MustParseAddr("10.90.0.21")}},
		BigIPs:    []inventory.BigIP{{Name: "f5-b", PeerAddress: netip.MustParseAddr("10.90.0.6"), Manage: inventory.ManageSSH}},
	}}}
	text := birdSays("start  16:59:01    Connect") + "Mesh_10_90_0_21 BGP      master   start  16:59:01    Connect\n"
	w := resource.Env{Hosts: map[string]host.Writer{"n2": shell{func() (string, error) { return text, nil }}}}
	got := b.peersWithoutAnswer(t.Context(), w, "n2")
	for i, want := range []string{"f5-b (10.90.0.6)", "n1 (10.90.0.21)"} {
		if len(got) != 2 || !strings.HasPrefix(got[i], "n2 cannot open TCP 179 of "+want) {
			t.Fatalf("%q", got)
		}
	}
}

// A wait for sessions says soon that a port is blocked, and ends when that is so in both
// directions. What may still come is waited for.
func TestSessionsWhosePortIsBlocked(t *testing.T) {
	connect, active := birdSays("start  16:59:01    Connect"), birdSays("start  16:59:01    Active        Socket: Connection refused")
	const why = "n2 cannot open TCP 179 of f5-b (10.90.0.6): there is no answer, so a firewall"
	for name, c := range map[string]struct {
		bird    string
		far     string
		cut     bool
		signed  bool
		blocked bool
		ends    bool
	}{
		"both ways":            {bird: connect, blocked: true, ends: true},
		"the BIG-IP gets one":  {bird: connect, far: "connection refused", blocked: true},
		"the BIG-IP may not":   {bird: connect, far: "forbidden", blocked: true},
		"the BIG-IP gets none": {bird: connect, cut: true, blocked: true},
		"signed":               {bird: connect, signed: true, blocked: true},
		"the host is answered": {bird: active},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n1 := inventory.Host{Name: "n1", Address: netip.MustParseAddr("10.90.0.21")}
				n2 := inventory.Host{Name: "n2", Address: netip.MustParseAddr("10.90.0.22")}
				f5 := inventory.BigIP{Name: "f5-b", PeerAddress: netip.MustParseAddr("10.90.0.6"), Manage: inventory.ManageSSH}
				p := blockage{c: &inventory.Cluster{KubeNodes: []inventory.Host{n1, n2}}, f5: f5, signed: c.signed}
				w := resource.Env{Hosts: map[string]host.Writer{
					"n2": shell{func() (string, error) { return c.bird, nil }}, "f5-b": farEnd{said: c.far, cut: c.cut},
				}}
				start, told := time.Now(), time.Duration(0)
				err := wait.For(t.Context(), wait.Condition{What: "sessions", Limit: sessionLimit, Check: func(ctx context.Context) error {
					return p.explain(ctx, w, []bgp.Finding{{Kind: bgp.SessionDown, Host: "n2", Text: "the session is down"}})
				}}, func(text string) {
					if told == 0 && strings.Contains(text, why) {
						told = time.Since(start)
					}
				})
				took := time.Since(start)
				if late := errors.As(err, new(*wait.TimeoutError)); late == c.ends || c.ends && took > time.Minute {
					t.Errorf("after %s: %v", took, err)
				}
				if says := "n2 says: the session with f5-b is Active (Socket: Connection refused)"; strings.Contains(err.Error(), says) == c.blocked {
					t.Errorf("%v", err)
				}
				if blocked := told > 0 && told < 15*time.Second; blocked != c.blocked || strings.Contains(err.Error(), why) != c.blocked {
					t.Errorf("told after %s: %v", told, err)
				}
			})
		})
	}
}

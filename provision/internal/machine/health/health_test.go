package health

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// played treats each connection as the next of its acts says, and repeats the last.
type played struct {
	host.Reader
	acts []string
}

func (p *played) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	act := p.acts[0]
	if len(p.acts) > 1 {
		p.acts = p.acts[1:]
	}
	switch act {
	case "refuse", "forbid":
		return nil, &host.TunnelError{Forbidden: act == "forbid"}
	case "sshd hangs":
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		switch far.Read(make([]byte, 4096)); act {
		case "hang":
			io.Copy(io.Discard, far)
		case "close":
		default:
			fmt.Fprintf(far, "HTTP/1.0 %s x\r\n\r\n[+]ping ok\n[-]etcd failed: reason withheld\n", act)
		}
	}()
	return near, nil
}

func TestOnlyAReplyCounts(t *testing.T) {
	const kubelet, haproxy = manifests.KubeletUnit, manifests.HAProxyUnit
	for _, c := range []struct {
		unit string
		acts []string
		want Verdict
	}{
		{kubelet, []string{"refuse", "500", "200"}, Well}, {kubelet, []string{"401"}, Well},
		{kubelet, []string{"hang"}, Silent}, {kubelet, []string{"refuse"}, Silent}, {kubelet, []string{"close"}, Silent},
		{kubelet, []string{"500", "hang"}, Unhealthy}, {kubelet, []string{"forbid"}, Unasked}, {kubelet, []string{"sshd hangs"}, Unknown},
		{haproxy, []string{"hang", "close"}, Well}, {haproxy, []string{"hang"}, Silent}, {haproxy, []string{"refuse"}, Silent},
	} {
		synctest.Test(t, func(t *testing.T) {
			got := Ask(t.Context(), &played{acts: c.acts}, &inventory.Cluster{}, inventory.Host{}, []string{c.unit})[c.unit]
			if got.Verdict != c.want || c.want == Unhealthy && got.Text != "says that it is not healthy: etcd failed" {
				t.Errorf("%v: got %v", c, got)
			}
		})
	}
}

func TestPortsOfTheInventory(t *testing.T) {
	var c inventory.Cluster
	var h inventory.Host
	c.Etcd.ExtraArgs = inventory.Args{"listen-metrics-urls": {"https://0.0.0.0:1,http://0.0.0.0:2"}}
	c.Scheduler.ExtraArgs = inventory.Args{"bind-address": {"::"}, "secure-port": {"3"}}
	c.KubeProxy.Config = inventory.Settings{"healthzBindAddress": "127.0.0.2:4"}
	h.Kubelet.Config = inventory.Settings{"healthzPort": int64(0)}
	for unit, want := range map[string]string{
		manifests.EtcdUnit: "http://127.0.0.1:2/livez", manifests.SchedulerUnit: "https://127.0.0.1:3/healthz",
		manifests.KubeProxyUnit: "http://127.0.0.2:4/livez", manifests.KubeletUnit: "",
	} {
		if got := page(&c, h, unit); got != want {
			t.Errorf("%s: %q", unit, got)
		}
	}
}

// containerd is asked again as long as ctr cannot reach it.
func TestContainerdIsAskedAgain(t *testing.T) {
	asked := t.TempDir() + "/asked"
	hosttest.Programs(t, map[string]string{"sleep": "", "ctr": `echo "$*" >>` + asked + `; [ "$(wc -l <` + asked + `)" -gt 1 ] &&
		case $* in *==bolt) printf 'Error:\n     Message:   invalid database\n' ;; esac`})
	got := askContainerd(t.Context(), hosttest.Local{}, "ctr", time.Minute)
	if text, _ := os.ReadFile(asked); strings.Count(string(text), " version\n") != 2 || got.Text != DamagedDatabase+": invalid database" {
		t.Errorf("%+v after %q", got, text)
	}
}

// containerd is well only if its plugins were seen to be loaded.
func TestPluginsThatAreNotListed(t *testing.T) {
	for listing, want := range map[string]Verdict{"echo 'ID: cri'": Well, "true": Unhealthy, "exit 1": Unknown, "exit 124": Unknown} {
		t.Run(listing, func(t *testing.T) {
			hosttest.Programs(t, map[string]string{"ctr": `case $* in *==bolt) echo 'ID: bolt' ;; *==cri) ` + listing + ` ;; esac`})
			if got := askContainerd(t.Context(), hosttest.Local{}, "ctr", time.Minute); got.Verdict != want {
				t.Errorf("%+v, want the verdict %d", got, want)
			}
		})
	}
}

func TestPluginTrouble(t *testing.T) {
	for out, want := range map[string]string{
		"a banner\n": "",
		"@@drover@@ bolt invalid database\n@@drover@@ cri no metadata\n": "its database is damaged: invalid database",
		"@@drover@@ bolt open meta.db: read-only file system\n":          "the kubelet cannot use it, because its plugin bolt did not load: open meta.db: read-only file system",
		"a banner\n@@drover@@ cri invalid plugin config\n":               "the kubelet cannot use it, because its plugin cri did not load: invalid plugin config",
	} {
		if got := pluginTrouble(out); got.Text != want || (got.Verdict == Well) != (want == "") {
			t.Errorf("%q: %+v", out, got)
		}
	}
}

package bigiptest_test

import (
	"encoding/json"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// playbooks serves a device, and returns a function that runs a playbook against it and returns
// how many tasks ran and how many of them changed something.
func playbooks(t *testing.T, d *bigiptest.Device) func(args ...string) (ran, changed string) {
	server := httptest.NewTLSServer(d)
	t.Cleanup(server.Close)
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	vars := map[string]any{"ansible_python_interpreter": "{{ ansible_playbook_python }}"}
	for _, user := range []string{"admin", "manager"} {
		vars[user] = map[string]any{
			"server": at.Addr(), "server_port": at.Port(), "user": user, "password": "secret", "validate_certs": false, "no_f5_teem": true,
		}
	}
	extra, err := json.Marshal(vars)
	if err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	return func(args ...string) (string, string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "ansible-playbook", append(args, "-i", "localhost,", "-c", "local", "-e", string(extra))...)
		cmd.Env = []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + home, "LC_ALL=C.UTF-8", "ANSIBLE_PIPELINING=true",
			"F5_TELEMETRY_OFF=true", // else each task reports to F5
		}
		out, err := cmd.CombinedOutput()
		recap := regexp.MustCompile(`ok=(\d+) +changed=(\d+)`).FindStringSubmatch(string(out))
		if err != nil || recap == nil {
			t.Fatalf("ansible-playbook %v: %v\n%s", args, err, out)
		}
		t.Logf("%s", out)
		return recap[1], recap[2]
	}
}

// F5's modules were written against real devices, and know nothing of this one.
func TestAnsibleModules(t *testing.T) {
	tiertest.Soak(t)
	tiertest.Program(t, "ansible-playbook")
	d := bigiptest.New(bigiptest.Options{AssumeUp: true})
	d.AddUser("admin", "secret", bigiptest.Administrator, "")
	d.AddUser("manager", "secret", bigiptest.Manager, "team")
	play := playbooks(t, d)
	all := func(args ...string) {
		t.Helper()
		if ran, changed := play(args...); changed != ran {
			t.Fatalf("%v: %s of %s tasks changed something, want all", args, changed, ran)
		}
	}
	none := func(args ...string) {
		t.Helper()
		before := len(d.Writes())
		if _, changed := play(args...); changed != "0" || len(d.Writes()) > before {
			t.Errorf("%v again: %s tasks changed something, with the writes %v", args, changed, d.Writes()[before:])
		}
	}

	all("testdata/present.yml")
	none("testdata/present.yml")
	want := bigiptest.Virtual{
		Name: "/team/web", Destination: netip.MustParseAddrPort("192.0.2.10:80"), Protocol: "tcp", Source: netip.MustParsePrefix("0.0.0.0/0"),
		Pool: "/team/web", SNAT: "automap", Persistence: time.Minute, IdleTimeout: 10 * time.Minute, Enabled: true,
		Profiles: []string{"/team/patient"}, Rules: []string{"/team/note"},
	}
	if got := d.Config().Virtuals["/team/web"]; !reflect.DeepEqual(got, want) {
		t.Errorf("created %+v, want %+v", got, want)
	}

	all("testdata/present.yml", "-e", "second=true")
	none("testdata/present.yml", "-e", "second=true")
	c := d.Config()
	if v := c.Virtuals["/team/web"]; v.Destination.Port() != 443 || v.SNAT != "none" || v.IdleTimeout != 900*time.Second || v.Persistence != 2*time.Minute {
		t.Errorf("changed to %+v", v)
	}
	if v := c.Virtuals["/team/fast"]; v.Enabled || v.Protocol != "udp" || v.IdleTimeout != 2*time.Hour {
		t.Errorf("changed to %+v", v)
	}
	if p := c.Pools["/team/web"]; p.MinMonitors != 1 || len(p.Members) != 2 || p.Members[0].State != "user-down" || p.Members[1].Session != "user-disabled" {
		t.Errorf("changed to %+v", p)
	}

	all("testdata/absent.yml")
	if left := d.Dump(); left != "" {
		t.Errorf("left on the device:\n%s", left)
	}
}

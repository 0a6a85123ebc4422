package diagnostics

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// answering returns a host with the given journal and sockets.
func answering(t *testing.T, out string) *hosttest.Host {
	h := hosttest.New(t, "n1")
	h.HandleScript("# drover evidence", func(_ *hosttest.State, c hosttest.Call) host.Result {
		if c.Header().Vars["unit"] != "kubelet.service" {
			t.Errorf("it asks for another unit: %s", c.Stdin)
		}
		return host.Result{Stdout: []byte(out)}
	})
	return h
}

// Other processes on a port are listed, but not the unit itself. 10250 is 280A, 10248 is 2808.
func TestUnit(t *testing.T) {
	h := answering(t, `@@drover-evidence@@ journal
first
second

@@drover-evidence@@ listeners
socket 7 00000000:280A
socket 8 0100007F:2808
socket 9 0100007F:1A0A
socket 10 00000000:0016
holder 7 812 /system.slice/squatter.service no	/usr/bin/socat	socat
holder 8 90 /system.slice/kubelet.service no	/opt/drover/kubelet	kubelet
holder 10 77 /system.slice/ssh.service no	/usr/sbin/sshd	sshd
@@drover-evidence@@ end
`)
	want := `port 10250 on n1 is in use by socat (pid 812, squatter.service), at 0.0.0.0:10250
the journal of kubelet.service on n1:
  first
  second`
	if d := cmp.Diff(want, Unit(t.Context(), h, "kubelet.service", 10250, 10248)); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	if n := len(h.Ops()); n != 1 || h.Ops()[0].Kind != hosttest.OpProbe {
		t.Errorf("%d operations", n)
	}
	const rubbish = marker + "journal\n" + marker + "listeners\nrubbish here\n"
	got := Unit(t.Context(), answering(t, rubbish+marker+"end\n"), "kubelet.service", 10250)
	if !strings.Contains(got, "cannot list the listeners") || !strings.Contains(got, "(nothing since it was last started)") {
		t.Error(got)
	}
	if got = Unit(t.Context(), answering(t, rubbish), "kubelet.service"); !strings.Contains(got, "cannot read the journal of kubelet.service: its output is truncated") {
		t.Error(got)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := Unit(ctx, h, "kubelet.service"); !strings.Contains(got, "cannot read the journal") {
		t.Error(got)
	}
}

type local = hosttest.Local

// The output of the script is parsed correctly, however the journal ends.
func TestThisMachine(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	bin := t.TempDir()
	for name, script := range map[string]string{
		"systemctl": "echo InvocationID=a; echo NRestarts=0", "journalctl": "printf 'address already in use'",
	} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil { // it is executed
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	port := netip.MustParseAddrPort(l.Addr().String()).Port()
	got := Unit(t.Context(), local{}, "x.service", port)
	for _, want := range []string{fmt.Sprintf("port %d on here is in use by ", port), "the journal of x.service on here:\n  address already in use"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}

// Only messages since the current start are shown, including automatic restarts. The errors of an
// earlier start are not.
func TestPresentStart(t *testing.T) {
	said := func(start, text string) string {
		return fmt.Sprintf(`{"__CURSOR":"s=1","_SYSTEMD_INVOCATION_ID":%q,"MESSAGE":%q}`, start, text)
	}
	systemd := func(start, text string) string {
		return fmt.Sprintf(`{"INVOCATION_ID":%q,"MESSAGE":%q}`, start, text)
	}
	journal := strings.Join([]string{
		systemd("a", "Started kubelet."), said("a", "E1 the former reason"), `{"MESSAGE":"its settings have changed"}`, said("b", "b ends"),
		said("a", "what a has left says more"), `{"MESSAGE":"it has no such file"}`, said("c", "c ends\nfor a reason"), `{"_SYSTEMD_INVOCATION_ID":"c","MESSAGE":[27,91,109,255]}`,
	}, "\n")
	for name, test := range map[string]struct{ is, want string }{
		"one start":               {"NRestarts=0\nInvocationID=c", "it has no such file|c ends|for a reason|\x1b[m\xff"},
		"brought back once":       {"InvocationID=c\nNRestarts=1", "b ends|it has no such file|c ends|for a reason|\x1b[m\xff"},
		"has said nothing":        {"InvocationID=d\nNRestarts=0", ""},
		"brought back, and mute":  {"InvocationID=d\nNRestarts=1", "it has no such file|c ends|for a reason|\x1b[m\xff"},
		"not since the host was":  {"InvocationID=\nNRestarts=0", ""},
		"journalctl cannot read":  {"InvocationID=d\nNo journal files were found.", "No journal files were found."},
		"the start is unknown":    {"", "Started kubelet.|E1 the former reason|its settings have changed|b ends|what a has left says more|it has no such file|c ends|for a reason|\x1b[m\xff"},
		"brought back ever since": {"InvocationID=c\nNRestarts=99", "Started kubelet.|E1 the former reason|its settings have changed|b ends|what a has left says more|it has no such file|c ends|for a reason|\x1b[m\xff"},
	} {
		if got := strings.Join(sinceStart(strings.TrimPrefix(test.is+"\n"+journal+"\n", "\n")), "|"); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// If a program keeps crashing, the error is shown once, and the messages of each start are not.
func TestWorst(t *testing.T) {
	var log []string
	for n := range 9 {
		log = append(log, fmt.Sprintf(`E1123 22:36:0%d.5 %d server.go:260] "Failed to listen and serve" err="listen tcp 0.0.0.0:10250: bind: address already in use"`, n, n))
		for i := range 30 {
			log = append(log, fmt.Sprintf("I1123 22:36:0%d.6 %d flags.go:64] FLAG: --flag-%d", n, n, i), "")
		}
	}
	got := summary(log)
	if len(got) != 12+2 || !strings.Contains(got[0], "E1123 22:36:08.5") || got[1] != "  …" || !strings.HasSuffix(got[13], "--flag-29") {
		t.Errorf("%s", strings.Join(got, "\n"))
	}
	for _, l := range []string{
		`{"level":"fatal","msg":"discovery failed"}`, `time="…" level=error msg="x"`, "[ALERT]    (812) : config : [/etc] : cannot bind", "panic: nil", "Error: no such flag",
	} {
		rest := strings.Split(strings.Repeat("x y\n", 40), "\n")
		if got := summary(append([]string{l}, rest...)); got[0] != "  "+l {
			t.Errorf("%s is not among\n%s", l, strings.Join(got, "\n"))
		}
	}
	if got := summary([]string{strings.Repeat("ü", 1000)}); len([]rune(got[0])) != maxLength+3 {
		t.Errorf("%d wide", len([]rune(got[0])))
	}
	for n := range 60 { // short logs are complete, and no log exceeds the limit
		var log []string
		for i := range n {
			log = append(log, "E1123 "+strings.Repeat("a", i+1))
		}
		if got := summary(log); len(got) > maxLines+1 || n > 0 && n <= maxLines-maxErrors && len(got) != n {
			t.Errorf("of %d lines %d", n, len(got))
		}
	}
}

func TestTail(t *testing.T) {
	hosttest.Programs(t, map[string]string{"journalctl": `echo "$*"`})
	if got, err := Tail(t.Context(), local{}, "x.service", 7); err != nil || !strings.HasSuffix(got, " -n 7 -u x.service\n") {
		t.Errorf("%q, %v", got, err)
	}
}

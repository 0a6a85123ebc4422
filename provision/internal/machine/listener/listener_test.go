package listener

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// The script listens through systemd, sees that it does, and fails when it does not;
// with these programs alone.
func TestStart(t *testing.T) {
	activate := tiertest.Program(t, "systemd-socket-activate")
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() // the garbage collector would close it earlier
	port, err := hosttest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	taken := netip.MustParseAddrPort(l.Addr().String())
	free := netip.AddrPortFrom(taken.Addr(), uint16(port))
	bin := t.TempDir()
	// A systemd of this test's: what is run in a unit runs below this process.
	write(t, filepath.Join(bin, "systemd-run"), `#!/bin/sh
while [ "${1#--}" != "$1" ]; do echo "$1" >>"`+bin+`/asked"; shift; done
shift
timeout 600 `+activate+` "$@" >/dev/null 2>&1 &
echo $! >`+bin+`/pid`)
	write(t, filepath.Join(bin, "systemctl"), "#!/bin/sh\necho \"$@\" >>"+bin+"/asked\n")
	write(t, filepath.Join(bin, "journalctl"), "#!/bin/sh\necho Address already in use\n")
	t.Cleanup(func() {
		if pid, err := strconv.Atoi(strings.TrimSpace(read(t, filepath.Join(bin, "pid")))); err == nil {
			syscall.Kill(pid, syscall.SIGTERM)
		}
	})
	run := func(at ...netip.AddrPort) error {
		h := hosttest.New(t, "h")
		h.HandleScript("# drover listen", func(_ *hosttest.State, c hosttest.Call) host.Result {
			cmd := exec.Command("sh", "-s")
			cmd.Env = []string{"PATH=" + bin + ":/usr/bin:/bin"}
			cmd.Stdin = strings.NewReader(string(c.Stdin))
			var errs strings.Builder
			cmd.Stderr = &errs
			if cmd.Run() != nil {
				return host.Result{Exit: 1, Stderr: []byte(errs.String())}
			}
			return host.Result{}
		})
		_, err := Start(t.Context(), h, at)
		return err
	}
	if err := run(taken, free); err == nil || !strings.Contains(err.Error(), "already in use") {
		t.Errorf("a port that is taken: %v", err)
	}
	if err := run(free); err != nil {
		t.Fatal(err)
	}
	for range 3 { // also after the first has made it run what it runs
		c, err := net.Dial("tcp4", free.String())
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
	asked := read(t, filepath.Join(bin, "asked"))
	for _, want := range []string{"stop drover-ports-*.service", "--collect", "--property=RuntimeMaxSec=45", "--unit=drover-ports-"} {
		if !strings.Contains(asked, want) {
			t.Errorf("no %q in %s", want, asked)
		}
	}
}

// A busy host has hundreds of thousands of connections. The scripts read none of them.
func TestListeningStopsAtTheFirstConnection(t *testing.T) {
	table := filepath.Join(t.TempDir(), "tcp")
	write(t, table, `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:0016 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 11 1
   1: 00000000:192B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 12 1
   2: 0100007F:0016 0100007F:9C40 01 00000000:00000000 00:00000000 00000000     0        0 13 1
   3: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 14 1
`)
	out, err := exec.Command("sh", "-c", string(socketsScript)+`listening "$1"`, "sh", table).Output()
	if want := "11 0100007F:0016\n12 00000000:192B\n"; err != nil || string(out) != want {
		t.Errorf("listening printed %q (%v), want %q", out, err, want)
	}
}

// The kernel lists a listening socket before all connections, even those that are older.
func TestListensBesideConnections(t *testing.T) {
	var last netip.AddrPort
	for range 20 {
		l, err := net.Listen("tcp4", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		last = netip.MustParseAddrPort(l.Addr().String())
		if err := listens(last); err != nil {
			t.Errorf("%s does not listen: %v", last, err)
		}
		c, err := net.Dial("tcp4", last.String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	if other := netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), last.Port()); listens(other) == nil {
		t.Errorf("%s listens", other)
	}
}

func listens(at netip.AddrPort) error {
	return exec.Command("sh", "-c", string(socketsScript)+"listens "+ProcAddress(at)).Run()
}

func write(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o755); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

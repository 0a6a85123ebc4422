package bgp

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
)

// BIRD starts with -R, as in calico-node. One of its two peers is off.
func TestRealBIRDWaitsForAPeer(t *testing.T) {
	bird, birdc, dir := tiertest.Program(t, "bird"), tiertest.Program(t, "birdc"), t.TempDir()
	held, err := net.Listen("tcp", "127.0.2.9:0") // so that no other test gets the port
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	port := held.Addr().(*net.TCPAddr).Port
	start := func(flags string, own int, peers ...int) (socket string) {
		conf := fmt.Sprintf("router id 127.0.2.%d;\nlisten bgp address 127.0.2.%[1]d port %d;\nprotocol device { }\n", own, port)
		for _, peer := range peers {
			conf += fmt.Sprintf("protocol bgp Global_127_0_2_%d { neighbor 127.0.2.%[1]d port %d as 6500%[1]d; local 127.0.2.%[3]d as 6500%[3]d;\n"+
				"multihop; graceful restart; connect delay time 1; connect retry time 1; error wait time 1,1; }\n", peer, port, own)
		}
		file := filepath.Join(dir, fmt.Sprint(own))
		if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), bird, flags, "-c", file, "-s", file+".ctl")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
		return file + ".ctl"
	}
	start("-f", 3, 1)
	socket := start("-fR", 1, 2, 3)
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		out, _ := exec.Command(birdc, "-s", socket, "show", "protocols", "all").CombinedOutput()
		got, err := ParseBIRD(string(out))
		if len(got) == 2 && got[0].Awaited && got[0].AS == 65002 && got[1].Up() && got[1].Waits && !got[1].Awaited {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%+v, %v, of:\n%s", got, err, out)
		}
	}
}

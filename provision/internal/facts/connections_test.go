package facts

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
)

// The script tells an open port from a closed one, with the real shell.
func TestConnectionsAreCounted(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	for _, code := range []string{"0\n", "1\n"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", fmt.Sprintf(strings.ReplaceAll(connect, "timeout 2 ", ""), "127.0.0.1", port)).Output()
		if string(out) != strings.Repeat(code, 16) || err != nil {
			t.Errorf("%q, %v; want 16 times %q", out, err, code)
		}
		l.Close()
	}
}

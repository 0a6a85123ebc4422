package probe

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
)

// The script tells an open port from a closed one, with the real shell.
func TestConnectionsAreCounted(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	script := host.Header("connect", [][2]string{{"address", "127.0.0.1"}, {"port", fmt.Sprint(port)}}...) + connectScript
	for _, code := range []string{"0\n", "1\n"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(string(script), "timeout $((2 * ${DROVER_FACTOR:-1})) ", "")).Output()
		if string(out) != strings.Repeat(code, 16) || err != nil {
			t.Errorf("%q, %v; want 16 times %q", out, err, code)
		}
		l.Close()
	}
}

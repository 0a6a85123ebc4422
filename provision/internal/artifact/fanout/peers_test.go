package fanout

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestNetworksHoldExactlyTheHosts(t *testing.T) {
	hosts := map[string]netip.Addr{}
	for _, last := range strings.Fields("3 4 5 6 7 8 10 11") {
		hosts[last] = netip.MustParseAddr("10.0.0." + last)
	}
	if got, want := networks(hosts), "10.0.0.3/32 10.0.0.4/30 10.0.0.8/32 10.0.0.10/31"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The caller keeps its connection open in each case, and the script ends all the same.
func TestAnswerEndsWhateverTheCallerDoes(t *testing.T) {
	script := strings.Split(string(serveScript), "ANSWER")[1][len("'\n"):]
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "abc"), []byte("release"), 0o600); err != nil {
		t.Fatal(err)
	}
	for request, want := range map[string]string{
		"GET /nonce/abc HTTP/1.1\r\nHost: h\r\n\r\n": "HTTP/1.0 200 OK\r\nContent-Length: 7\r\nConnection: close\r\n\r\nrelease",
		"GET /other/abc HTTP/1.1\r\n\r\n":            "HTTP/1.0 404 Not Found\r\nConnection: close\r\n\r\n",
		"GET /unfinished":                            "HTTP/1.0 404 Not Found\r\nConnection: close\r\n\r\n",
		"":                                           "",
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		cmd := exec.CommandContext(ctx, "sh", "-c", script, "answer", dir, "nonce", "2")
		in, err := cmd.StdinPipe()
		if err == nil {
			_, err = in.Write([]byte(request))
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, err := cmd.Output(); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v", request, got, err)
		}
	}
}

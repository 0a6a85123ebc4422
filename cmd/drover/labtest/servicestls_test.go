package labtest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// compile builds a program of this module for the lab's machines, and returns its path.
func compile(t testing.TB, args ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "program")
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	if r := labkit.Run(t, "", "env", append([]string{"CGO_ENABLED=0", "go", "-C", here, "build", "-trimpath", "-o", program}, args...)...); r.Code != 0 {
		t.Fatal(r)
	}
	return program
}

// echoes is a Deployment of one pod of the Service "secure". It runs testdata/echo from its node's disk.
func (c *cluster) echoes(t *testing.T, name string, servesOn bool) map[string]any {
	container := c.web(t)
	delete(container, "args")
	delete(container, "readinessProbe")
	if !servesOn {
		delete(container, "lifecycle")
	}
	container["command"] = []string{"/opt/echo"}
	container["volumeMounts"] = []any{map[string]any{"name": "echo", "mountPath": "/opt/echo"}}
	d := deployment(name, 1, container)
	template := d["spec"].(map[string]any)["template"].(map[string]any)
	template["metadata"] = map[string]any{"labels": map[string]string{"app": name, "service": "secure"}}
	template["spec"].(map[string]any)["volumes"] = []any{map[string]any{"name": "echo", "hostPath": map[string]any{"path": "/opt/echo"}}}
	return d
}

// tlsPassesThrough: clients see the pod's certificate, and their WebSockets stay open while other members of the same
// pool are replaced.
func (c *cluster) tlsPassesThrough(t *testing.T) {
	program, err := os.ReadFile(compile(t, "./testdata/echo"))
	if err != nil {
		t.Fatal(err)
	}
	if r := c.RunIn(t, string(program), "ssh", "kube-node-1", "sudo install /dev/stdin /opt/echo"); r.Code != 0 {
		t.Fatal(r)
	}
	c.kubectl(t, "label", "namespace", "default", "pod-security.kubernetes.io/enforce=privileged") // for the hostPath
	known := httptest.NewTLSServer(nil)                                                            // it has the pods' certificate
	known.Close()
	trust := &tls.Config{RootCAs: known.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "example.com"}

	c.kubectlIn(t, list(t, []any{c.echoes(t, "stays", false)}), "apply", "-f", "-")
	c.kubectl(t, "expose", "deployment", "stays", "--name=secure", "--selector=service=secure", "--type=LoadBalancer", "--port=443", "--target-port=8443")
	c.kubectl(t, "rollout", "status", "deployment/stays", "--timeout=60s", "--request-timeout=70s")
	c.answeredWithin(t, 5*time.Second, "secure", func(ctx context.Context, from, address string) error {
		client := c.clientAt(from)
		client.Transport.(*http.Transport).TLSClientConfig = trust
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+"/hostname", nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	labkit.Await(t, 30*time.Second, "the Event that its pod does not serve on", func() error {
		if events := c.kubectl(t, "events", "--for=service/secure"); !strings.Contains(events, "it has no preStop hook") {
			return errors.New(events)
		}
		return nil
	})

	var sockets []*websocket.Conn
	for n, router := range c.routers() {
		sockets = append(sockets, c.webSocket(t, router+"-client", c.mustAddressOn(t, "secure", n), trust))
	}
	echoed := func(text string) {
		for n, socket := range sockets {
			var got string
			err := errors.Join(socket.SetDeadline(time.Now().Add(5*time.Second)), websocket.Message.Send(socket, text), websocket.Message.Receive(socket, &got))
			if err != nil || got != text {
				t.Fatalf("the WebSocket behind %s, %s: %q, %v", c.routers()[n], text, got, err)
			}
		}
	}
	echoed("at first")
	c.kubectlIn(t, list(t, []any{c.echoes(t, "rolls", true)}), "apply", "-f", "-")
	c.kubectl(t, "rollout", "status", "deployment/rolls", "--timeout=60s", "--request-timeout=70s")
	echoed("with another pod")
	c.kubectl(t, "rollout", "restart", "deployment/rolls")
	c.settled(t, "rolls")
	echoed("after the rollout")
	c.kubectl(t, "delete", "service/secure", "deployment/stays", "deployment/rolls", "--timeout=60s", "--request-timeout=70s")
}

func (c *cluster) webSocket(t *testing.T, from, address string, trust *tls.Config) *websocket.Conn {
	t.Helper()
	conn, err := dialIn(t.Context(), c.lab, from, "tcp", address+":443")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	config, err := websocket.NewConfig(fmt.Sprintf("wss://%s/echo", address), "https://example.com")
	if err = errors.Join(err, conn.SetDeadline(time.Now().Add(5*time.Second))); err != nil {
		t.Fatal(err)
	}
	socket, err := websocket.NewClient(config, tls.Client(conn, trust))
	if err != nil {
		t.Fatal(err)
	}
	return socket
}

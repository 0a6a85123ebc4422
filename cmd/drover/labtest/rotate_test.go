package labtest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Each rotation runs under load until it waits, and then with --now to its end. Puppet's commands run all the time.
func TestKeysAreRotated(t *testing.T) {
	c := begin(t, threeLab, shape{Masters: 3, Nodes: 1, Routers: 1})
	c.bootstrap(t)
	c.deploy(t, 2, 1)
	c.stable(t)
	c.kubectl(t, "annotate", "pods", "-l", "stable", "drover.io/keep-running=true")
	defer c.harmlessPuppet(t)()
	t.Run("encryption", c.rotatesEncryption)
	t.Run("service-account", c.rotatesServiceAccount)
	t.Run("ca", c.rotatesCAs)
}

func (c *cluster) rotatesEncryption(t *testing.T) {
	c.kubectlIn(t, `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "kept"}, "immutable": true, "stringData": {"a": "b"}}`, "apply", "-f", "-")
	end := c.loadAndWatch(t)
	c.rotate(t, "the rotation waits until", "encryption")
	names := func(master string) string {
		return strings.Join(strings.Fields(c.ssh(t, master, "grep -o 'key[0-9]$' /etc/kubernetes/encryption-config.yaml")), " ")
	}
	if got := names("kube-master-1"); got != "key2 key1" {
		t.Errorf("while it waits, the keys are %q", got)
	}
	c.rotate(t, "has ended", "encryption", "--now")
	end(t)
	for _, m := range c.masters() {
		if got := names(m); got != "key2" {
			t.Errorf("%s has the keys %q", m, got)
		}
	}
	if got := c.kubectl(t, "get", "secret", "kept", "-o", "jsonpath={.data.a}"); got != "Yg==" {
		t.Errorf("the Secret has %q", got)
	}
	c.inSync(t)
}

func (c *cluster) rotatesServiceAccount(t *testing.T) {
	old := rest.AnonymousClientConfig(c.config(t, "", ""))
	old.BearerToken = c.kubectl(t, "create", "token", "default", "--duration=48h")
	end := c.loadAndWatch(t)
	c.restartsPods(t, "service-account")
	c.answers(t, "the old token while the rotation waits", old, http.StatusOK)
	c.rotate(t, "has ended", "service-account", "--now")
	end(t)
	c.answers(t, "the old token", old, http.StatusUnauthorized)
	old.BearerToken = c.kubectl(t, "create", "token", "default")
	c.answers(t, "a new token", old, http.StatusOK)
	c.servesNewPods(t, "after-token")
	c.inSync(t)
}

func (c *cluster) rotatesCAs(t *testing.T) {
	operator, node := c.config(t, "", ""), c.config(t, "", "")
	node.CertData = []byte(c.ssh(t, stayer, "cat /var/lib/kubelet/pki/kubelet-client-current.pem"))
	node.KeyData = node.CertData
	const identity = "grep uid= /var/lib/drover/cluster.drover"
	uid := c.ssh(t, stayer, identity)
	end := c.loadAndWatch(t)
	c.restartsPods(t, "ca")
	end(t)
	c.answers(t, "the old kubeconfig while the rotation waits", operator, http.StatusOK)
	c.answers(t, "the old certificate of a node while the rotation waits", node, http.StatusOK)
	c.renewsServingCertificate(t)

	c.login(t)
	end = c.loadAndWatch(t)
	c.rotate(t, "has ended", "ca", "--now")
	end(t)
	oldCA := strings.Split(string(operator.CAData), "\n")[1]
	operator.CAData, node.CAData = c.config(t, "", "").CAData, c.config(t, "", "").CAData
	c.answers(t, "the old kubeconfig", operator, http.StatusUnauthorized)
	c.answers(t, "the old certificate of a node", node, http.StatusUnauthorized)
	for _, name := range []string{"extension-apiserver-authentication", "kube-root-ca.crt"} {
		if strings.Contains(c.kubectl(t, "get", "-n", "kube-system", "configmap", name, "-o", "json"), oldCA) {
			t.Errorf("%s still has the old CA", name)
		}
	}
	if now := c.ssh(t, stayer, identity); now != uid {
		t.Errorf("the cluster's UID was %s, and is %s", uid, now)
	}
	c.renewsServingCertificate(t)
	c.servesNewPods(t, "after-ca")
	c.inSync(t)
	recipient, key := operatorKey(t)
	backup := filepath.Join(t.TempDir(), "backup")
	for _, command := range [][]string{{"certs"}, waited("backup", "--out", backup, "--recipient", recipient), {"backup", "verify", backup, "--identity", key}} {
		if r := c.drover(t, command...); r.Code != 0 {
			t.Error(r)
		}
	}
}

// rotate runs `drover certs rotate`, which has to succeed and to say something.
func (c *cluster) rotate(t *testing.T, says string, args ...string) {
	t.Helper()
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	out, code := c.droverWithin(ctx, append([]string{"certs", "rotate", "--auto-approve", "--lock-wait=10m"}, args...)...)
	if code != 0 || !strings.Contains(out, says) {
		t.Fatalf("rotate %v: exit %d, and it is to say %q:\n%s", args, code, says, out)
	}
	t.Logf("rotate %v from %s took %s", args, start.Format(time.TimeOnly), time.Since(start).Round(time.Second))
}

// droverWithin runs drover for as long as ctx lasts, and returns all that it has printed and its exit code.
func (c *cluster) droverWithin(ctx context.Context, args ...string) (string, int) {
	cmd := labkit.Command(ctx, "env", append([]string{"DROVER_INVENTORY=" + c.path(), os.Getenv("DROVER")}, args...)...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// restartsPods runs a rotation until it waits. By then only the exempted pods are the same as before.
func (c *cluster) restartsPods(t *testing.T, kind string) {
	t.Helper()
	pods := func(selector string) []string {
		return strings.Fields(c.kubectl(t, "get", "pods", "-A", "-l", selector, "-o", "jsonpath={.items[*].metadata.uid}"))
	}
	before, exempted := pods("!stable"), pods("stable")
	c.rotate(t, fmt.Sprintf("within their disruption budgets: %d ", len(before)), kind)
	after := fmt.Sprint(pods("!stable"))
	for _, uid := range before {
		if strings.Contains(after, uid) {
			t.Errorf("the pod %s was not restarted", uid)
		}
	}
	if now := pods("stable"); fmt.Sprint(now) != fmt.Sprint(exempted) {
		t.Errorf("the exempted pods were %v, and are %v", exempted, now)
	}
}

// answers asks each API server for something that all who are known may read.
func (c *cluster) answers(t *testing.T, who string, config *rest.Config, want int) {
	t.Helper()
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	defer client.CloseIdleConnections()
	for _, m := range c.masters() {
		resp, err := client.Get("https://" + c.address(m) + ":6443/api")
		if err != nil {
			t.Fatalf("%s at %s: %v", who, m, err)
		}
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s at %s: %s, not %d", who, m, resp.Status, want)
		}
	}
}

// renewsServingCertificate shows that drover's controller approves a kubelet's request, and that the controller manager
// signs it with a CA that the API servers accept.
func (c *cluster) renewsServingCertificate(t *testing.T) {
	t.Helper()
	const cert = "/var/lib/kubelet/pki/kubelet-server-current.pem"
	c.ssh(t, stayer, "rm "+cert+" && systemctl restart kubelet")
	labkit.Await(t, 3*time.Minute, "logs through a kubelet with a new certificate", func() error {
		if r := c.tryKubectl(t, "", "logs", "stable-0"); r.Code != 0 {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
}

// servesNewPods shows that the scheduler, Calico, kube-proxy and CoreDNS all follow the API.
func (c *cluster) servesNewPods(t *testing.T, name string) {
	t.Helper()
	c.kubectlIn(t, list(t, []any{deployment(name, 1, c.web(t))}), "apply", "-f", "-")
	c.kubectl(t, "expose", "deployment", name, "--port=8080")
	c.kubectl(t, "rollout", "status", "deployment/"+name, "--timeout=180s", "--request-timeout=190s")
	labkit.Await(t, time.Minute, "a new Service to answer by its name", func() error {
		if r := c.tryKubectl(t, "", "exec", "stable-0", "--", "/agnhost", "connect", "--timeout=5s", name+":8080"); r.Code != 0 {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
	c.kubectl(t, "delete", "deployment,service", name, "--cascade=foreground", "--request-timeout=100s")
}

// harmlessPuppet runs the two commands of Puppet's exec every minute, until end is called. apply may find the lock
// held, and must not fail otherwise.
func (c *cluster) harmlessPuppet(t *testing.T) (end func()) {
	return everyMinute(t, func(context.Context) {
		at := time.Now().Format(time.TimeOnly)
		if _, code := c.droverWithin(t.Context(), "check"); code == 0 {
			return
		}
		out, code := c.droverWithin(t.Context(), "apply", "--non-interactive")
		t.Logf("%s Puppet's apply: exit %d: %s", at, code, lastLine(out))
		if code != 0 && code != exitBusy {
			t.Errorf("apply beside the command:\n%s", out)
		}
	})
}

// exitBusy is drover's exit code when another run holds the lock.
const exitBusy = 75

// loadAndWatch is load with a client that watches what the writer writes, and goes on where a watch has ended.
func (c *cluster) loadAndWatch(t *testing.T) (end func(*testing.T)) {
	t.Helper()
	config := c.config(t, stayer, endpoint)
	config.Timeout = 0
	maps := dynamic.NewForConfigOrDie(config).Resource(schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}).Namespace("default")
	ctx, cancel := context.WithCancel(t.Context())
	var events, watches int
	var failed []string
	var wg sync.WaitGroup
	wg.Go(func() {
		for version := ""; ctx.Err() == nil; pause(ctx) {
			w, err := maps.Watch(ctx, metav1.ListOptions{ResourceVersion: version})
			if err != nil {
				if ctx.Err() == nil {
					failed = append(failed, time.Now().Format("15:04:05.000 ")+err.Error())
				}
				continue
			}
			watches++
			for e := range w.ResultChan() {
				if o, ok := e.Object.(*unstructured.Unstructured); ok && e.Type != watch.Error {
					events, version = events+1, o.GetResourceVersion()
				} else { // as an informer does, it starts from the current state
					version = ""
				}
			}
		}
	})
	endLoad := c.load(t)
	return func(t *testing.T) {
		t.Helper()
		cancel()
		wg.Wait()
		t.Logf("%d events in %d watches", events, watches)
		if len(failed) > 0 || events == 0 {
			t.Errorf("%d watches were refused, and %d events came: %v", len(failed), events, failed[:min(len(failed), 5)])
		}
		endLoad(t)
	}
}

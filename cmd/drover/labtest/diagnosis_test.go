package labtest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
	"github.com/droverctl/drover/cmd/internal/redact/redacttest"
)

// support returns the files of an archive of `drover support`.
func (c *cluster) support(t *testing.T, hosts ...string) map[string]string {
	t.Helper()
	out := filepath.Join(t.TempDir(), "support.tar.gz")
	r := c.drover(t, append([]string{"support", "--out", out}, hosts...)...)
	if r.Code != 0 {
		t.Fatal(r)
	}
	files := redacttest.Unpack(t, out)
	t.Logf("%d files in %s:\n%s", len(files), r.Took.Round(time.Millisecond), files["README.txt"])
	return files
}

// The archive has none of the cluster's secrets, even if a unit writes them to its journal.
func TestSupportArchiveHasNoSecret(t *testing.T) { shared(t).supportHasNoSecret(t) }

func (c *cluster) supportHasNoSecret(t *testing.T) {
	const master = "kube-master-1"
	operator, err := os.ReadFile(c.kubeconfig())
	if err != nil {
		t.Fatal(err)
	}
	h := c.secrets(t, string(operator))
	token := c.kubectl(t, "create", "token", "default")
	for _, part := range strings.Split(token, ".") {
		h.Add("a token", part)
	}
	// Root may write entries about a unit. They get a journal file of their own, which is deleted afterwards.
	c.ssh(t, master, "journalctl --rotate")
	t.Cleanup(func() {
		c.ssh(t, master, "journalctl --rotate; rm $(grep -rls 'end-of-lea[k]' /var/log/journal /run/log/journal); ! journalctl | grep -q 'PRIVATE KE[Y]'")
	})
	const leak = `set -e; { cat - /etc/kubernetes/pki/ca.key /etc/kubernetes/pki/sa.key /etc/kubernetes/encryption-config.yaml; echo end-of-leak; } |
while IFS= read -r line; do printf 'OBJECT_SYSTEMD_UNIT=kube-scheduler.service\nMESSAGE=%s\n' "$line" | logger --journald; done
journalctl --sync; journalctl -u kube-scheduler -n 1000`
	r := c.RunIn(t, string(operator)+token+"\n neighbor lab password "+bgpSecret+"\n", "ssh", master, asRoot(leak))
	if n := len(h.In(r.Stdout)); r.Code != 0 || n < 8 {
		t.Fatalf("only %d secrets are in the journal: exit %d: %s", n, r.Code, r.Stderr)
	}

	files := c.support(t, "kube-node-1")
	for name, text := range files {
		search(t, h, name, text)
	}
	for name, words := range map[string]string{
		"README.txt": "Everything was read", "status.txt": "; quorum is ", "bgp-status.txt": "Established", "plan.txt": "resources match",
		"facts.txt": "kube-node-1", "history.txt": "drover apply", "inventory.txt": master,
		"journals/kube-master-1/kube-scheduler.log": "end-of-leak", "journals/kube-node-1/kubelet.log": "kubelet[",
	} {
		if !strings.Contains(files[name], words) {
			t.Errorf("%s lacks %q:\n%.2000s", name, words, files[name])
		}
	}
}

// status begins with the worst problem and its fix, and support writes its archive, while a cluster falls apart.
func TestStatusOfAnOutage(t *testing.T) {
	c := begin(t, threeLab, shape{Masters: 3, Nodes: 1, Routers: 1, Services: map[string]string{"f5-a": labkit.Services("203.0.113.10-203.0.113.19")}})
	c.bootstrap(t)
	t.Run("no secret", c.supportHasNoSecret)
	begins := func(first, fix string) {
		t.Helper()
		labkit.Await(t, 3*time.Minute, "status to begin with: "+first, func() error {
			r := c.drover(t, "status")
			if !strings.Contains(r.Stdout, "\nnot well\n  "+first) || !strings.Contains(r.Stdout, fix) {
				return errors.New(r.String())
			}
			t.Log(r)
			return nil
		})
	}
	c.kubectlIn(t, list(t, []any{deployment("web", 1, c.web(t))}), "apply", "-f", "-")
	c.expose(t)
	c.answeredWithin(t, 2*time.Minute, "web", c.askByHTTP)
	if r := c.drover(t, "node", "drain", "kube-node-1"); !strings.Contains(r.Stderr, "the last ready pods of the Service default/web") { // it is not confirmed
		t.Error(r)
	}
	c.kubectl(t, "scale", "deployment/web", "--replicas=0")
	begins("Service default/web: no pod is ready", "`kubectl -n default describe service web`")

	c.Must(t, "power", "kill", "kube-master-1")
	c.Must(t, "power", "kill", "kube-master-3")
	begins("etcd has lost its quorum", "`drover etcd recover --lost kube-master-1 kube-master-3`")
	if files := c.support(t); !strings.Contains(files["journals/kube-master-2/etcd.log"], "raft") || !strings.Contains(files["README.txt"], "journals of kube-master-3") {
		t.Error("the archive lacks the journal of the last master, or does not say what is missing")
	}
	c.Must(t, "power", "kill", "kube-master-2")
	begins("no master is left", "`drover etcd recover --from FILE --identity KEY`")
	if files := c.support(t); !strings.Contains(files["facts.txt"], "kube-node-1    debian") {
		t.Errorf("the archive lacks the node's facts:\n%s", files["facts.txt"])
	}
}

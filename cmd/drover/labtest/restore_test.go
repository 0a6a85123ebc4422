package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// backUp takes a backup, and returns its file and the key that opens it.
func (c *cluster) backUp(t *testing.T) (file, key string) {
	t.Helper()
	recipient, key := operatorKey(t)
	file = filepath.Join(t.TempDir(), "backup")
	c.tells(t, "backup --out "+file+" --recipient "+recipient, 0)
	return file, key
}

// A namespace is deleted and restored, while a Service that was rolled out after the backup is asked.
func TestDeletedNamespaceComesBack(t *testing.T) {
	c := beginServices(t, 1)
	c.bootstrap(t)
	shop := func(args ...string) string { return c.kubectl(t, append([]string{"-n", "shop"}, args...)...) }
	c.kubectl(t, "create", "namespace", "shop")
	c.kubectl(t, "label", "namespace", "shop", "drover.io/bigip-readiness-gate=true")
	shop("wait", "--for=create", "serviceaccount/default")
	manifest, err := os.ReadFile("testdata/shop.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// The lowest addresses are free by the time of the restore, so that shop does not get its own back by chance.
	c.kubectl(t, "create", "service", "loadbalancer", "first", "--tcp=80")
	c.kubectl(t, "wait", "--for=jsonpath={.status.loadBalancer.ingress[1].ip}", "service/first")
	c.kubectlIn(t, strings.ReplaceAll(string(manifest), "IMAGE", c.web(t)["image"].(string)), "-n", "shop", "apply", "--server-side", "-f", "-")
	c.kubectl(t, "wait", "--for=condition=Established", "crd/databases.example.com")
	uid := c.kubectlIn(t, `{"apiVersion": "example.com/v1", "kind": "Database", "metadata": {"name": "db"}}`, "-n", "shop", "create", "-f", "-", "-o", "jsonpath={.metadata.uid}")
	shop("patch", "secret", "password", "-p", `{"metadata": {"ownerReferences": [{"apiVersion": "example.com/v1", "kind": "Database", "name": "db", "controller": true, "uid": "`+uid+`"}]}}`)
	shop("wait", "--for=condition=Complete", "job/migrated", "--timeout=90s", "--request-timeout=100s")
	shop("wait", "--for=jsonpath={.status.phase}=Bound", "pvc/data", "--timeout=60s", "--request-timeout=70s")
	shop("rollout", "status", "deployment/shop", "--timeout=90s", "--request-timeout=100s")
	const where = "jsonpath={.spec.clusterIP} {.spec.ports[0].nodePort} {.status.loadBalancer.ingress[*].ip}"
	addresses := shop("get", "service", "shop", "-o", where)
	file, key := c.backUp(t)

	c.exposed(t)
	c.kubectl(t, "delete", "service", "first")
	const pods = "jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}"
	others := c.kubectl(t, "get", "pods", "-o", pods)
	restore := "backup restore " + file + " --identity " + key + " --auto-approve --namespace "
	c.tells(t, restore+"shoq", 1, `no namespace "shoq"`, "shop")
	c.tells(t, "etcd recover --from "+file+" --identity "+key+" --survivor kube-master-1 --confirm "+c.Name, 1, "`drover backup restore FILE --namespace NAME`")
	c.losesNoRequest(t, (*asking).run, func(t *testing.T) {
		c.kubectl(t, "delete", "namespace", "shop", "--timeout=120s", "--request-timeout=130s")
		c.kubectl(t, "create", "service", "nodeport", "newer", "--tcp=80", "--node-port=30080")
		c.killedAt(t, "done cluster/object:Secret shop/password", strings.Fields(restore+"shop")...)
		r := c.drover(t, strings.Fields(restore+"shop")...)
		if t.Log(r); r.Code != 0 || !strings.Contains(r.Stderr, "The data of volumes are not in a backup") || strings.Contains(r.Stdout+r.Stderr, "from-the-backup") {
			t.FailNow()
		}
		labkit.Await(t, 90*time.Second, "shop to serve at its former addresses", func() error {
			if now := shop("get", "service", "shop", "-o", where); now != addresses {
				return fmt.Errorf("it had %s, and has %s", addresses, now)
			}
			return c.askByHTTP(t.Context(), "f5-a-client", regexp.MustCompile(`203\.0\.113\.1\d`).FindString(addresses))
		})
	})
	if now := c.kubectl(t, "get", "pods", "-o", pods); now != others {
		t.Errorf("the other Service had the pods %s, and has %s", others, now)
	}
	for get, want := range map[string]string{
		"secret/password go-template={{.data.word|base64decode}}":      "from-the-backup",
		"secret/password jsonpath={.metadata.ownerReferences[*].uid}":  shop("get", "database/db", "-o", "jsonpath={.metadata.uid}"),
		"serviceaccount/default jsonpath={.imagePullSecrets[*].name}":  "registry",
		"jobs jsonpath={.items[*].metadata.name}":                      "waiting",
		"pod/bare jsonpath={.spec.nodeName}":                           "kube-node-1",
		"service/headless jsonpath={.spec.clusterIP}":                  "None",
		"rolebindings,hpa,quota jsonpath={.items[*].metadata.name}":    "team:view shop limits",
		"secret/token go-template={{if.data.token}}has-a-token{{end}}": "has-a-token",
	} {
		what, format, _ := strings.Cut(get, " ")
		if got := shop("get", what, "-o", format); got != want {
			t.Errorf("%s: got %q, want %q", get, got, want)
		}
	}
	c.kubectlIn(t, `{"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "limits"}, "spec": {"hard": {"pods": "20"}}}`, "-n", "shop", "apply", "--server-side", "-f", "-")
	c.tells(t, restore+"shop --detailed-exitcode", 0, "stay as they are")

	// One object of a namespace that exists, and the advice for its volume.
	shop("delete", "pvc", "data")
	advice := regexp.MustCompile("`kubectl (patch pv \\S+ -p) '(.*)'`").FindStringSubmatch(c.drover(t, strings.Fields(restore+"shop")...).Stderr)
	if advice == nil {
		t.Fatal("the restore does not say how the claim gets its volume")
	}
	c.kubectl(t, append(strings.Fields(advice[1]), advice[2])...)
	shop("wait", "--for=jsonpath={.status.phase}=Bound", "pvc/data", "--timeout=60s", "--request-timeout=70s")
}

// deadWebhook is asked about all writes outside kube-system, and has no pod.
const deadWebhook = `{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "policy"},
	"webhooks": [{"name": "policy.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"], "failurePolicy": "Fail",
		"clientConfig": {"service": {"namespace": "default", "name": "policy"}},
		"namespaceSelector": {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["kube-system"]}]},
		"rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}]}]}`

// A backup that has a webhook without pods is restored on an empty master, by the commands that drover prints.
func TestRestorePastAWebhook(t *testing.T) {
	c := begin(t, accidentLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	c.bootstrap(t)
	foreign, foreignKey := c.backUp(t) // of another CA, with the cluster's name
	c.runAsPrinted(t, operator{}, "", "drover reset")
	c.bootstrap(t)
	c.serve(t)
	c.tells(t, "backup verify "+foreign+" --identity "+foreignKey, 1, "the backup may be forged")
	c.kubectlIn(t, deadWebhook, "create", "-f", "-")
	webhooks := func() string {
		return c.kubectl(t, "get", "validatingwebhookconfiguration/policy", "-o", "jsonpath={.webhooks}")
	}
	before := webhooks()
	if problems := c.problems(t); len(problems) != 1 || !strings.Contains(problems[0], "policy.example.com (ValidatingWebhookConfiguration policy) fails closed") {
		t.Errorf("status has %d problems:\n%s", len(problems), strings.Join(problems, "\n"))
	}
	file, key := c.backUp(t)
	c.Must(t, "power", "kill", "kube-master-1")
	c.renew(t, "kube-master-1")

	if r := c.drover(t, "etcd", "recover", "--from", foreign, "--identity", foreignKey, "--confirm", c.Name); r.Code == 0 || c.ssh(t, "kube-master-1", "find /var/lib/etcd /etc/kubernetes -type f 2>/dev/null || :") != "" {
		t.Fatalf("the backup of another CA is restored: %s", r)
	} else {
		t.Log(r)
	}

	printed := func(r labkit.Result) []string {
		t.Helper()
		t.Log(r)
		all := regexp.MustCompile("`drover ([^`]* --set-webhooks-aside)`").FindAllStringSubmatch(r.Stdout+r.Stderr, -1)
		if all == nil {
			t.Fatal("it names no way on")
		}
		return strings.Fields(all[len(all)-1][1])
	}
	r := c.drover(t, "etcd", "recover", "--from", file, "--identity", key, "--confirm", c.Name)
	if r.Code == 0 || !strings.Contains(r.Stderr, "stop the recovery unless their pods answer: policy.example.com") || webhooks() != before {
		t.Fatalf("without the flag: %s", r)
	}
	recover := append(printed(r), "--confirm", c.Name)
	c.killedAt(t, "done cluster/webhooks:set aside", recover...)
	if r = c.drover(t, recover...); r.Code != 0 || webhooks() != before {
		t.Fatalf("the webhook is %s: %s", webhooks(), r)
	}
	apply := append(printed(r), "--auto-approve")
	c.killedAt(t, "done cluster/webhooks:set aside", apply...)
	if r := c.tryKubectl(t, "", "create", "configmap", "by-a-user"); !strings.Contains(r.Stderr, "failed calling webhook") {
		t.Errorf("the webhook does not guard the users' writes meanwhile: %s", r)
	}
	c.tells(t, "status", 2, "has set these admission webhooks aside")
	if r = c.drover(t, apply...); r.Code != 0 || webhooks() != before {
		t.Fatalf("the webhook is %s: %s", webhooks(), r)
	}
	t.Log(r)
	c.kubectl(t, "delete", "validatingwebhookconfiguration/policy")
	now(c.nodesReady)(t)
	soon(c.clientsReachPods)(t)
	c.inSync(t)
}

// The steps of the guide put a cluster of three masters back that runs.
func TestLivingClusterGoesBack(t *testing.T) {
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 1, Routers: 1, APIServerArgs: map[string]string{"shutdown-delay-duration": "1s"}})
	c.bootstrap(t)
	c.serve(t)
	c.kubectl(t, "create", "configmap", "deleted")
	file, key := c.backUp(t)
	c.kubectl(t, "delete", "configmap", "deleted")
	for _, m := range c.masters() {
		c.ssh(t, m, "systemctl stop etcd")
	}
	c.shows(t, "etcd recover --from "+file+" --identity "+key+" --survivor kube-master-1 --confirm "+c.Name, 0)
	c.runAsPrinted(t, operator{}, "", "drover reset kube-master-2 kube-master-3")
	c.apply(t)
	c.kubectl(t, "get", "configmap", "deleted")
	now(c.etcdMembers)(t)
	soon(c.clientsReachPods)(t)
}

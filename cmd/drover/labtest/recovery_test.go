package labtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Two of three masters are lost, come back, and are replaced; then all three are lost. Clients behind both routers do
// not notice, and the commands of Puppet's exec run every minute. The steps go on from each other.
func TestRecovery(t *testing.T) {
	c := begin(t, recoveryLab, shape{Masters: 3, Nodes: 2, Routers: 2})
	c.bootstrap(t)
	c.deploy(t, 4, 2)
	c.kubectl(t, "create", "secret", "generic", "kept", "--from-literal=word=early")
	endClients := c.clients(t)
	defer c.puppetExec(t)()
	running := c.webProcesses(t)
	for _, step := range []struct {
		name string
		do   func(t *testing.T)
	}{
		{"two of three are lost", c.twoAreLost},
		{"they come back", c.lostComeBack},
		{"three again", c.threeAgain},
		{"all are lost", c.allAreLost},
		{"clients noticed nothing", func(t *testing.T) {
			endClients(t)
			if diff := cmp.Diff(running, c.webProcesses(t)); diff != "" {
				t.Errorf("pods have stopped (-before +now):\n%s", diff)
			}
		}},
		{"all works", c.works},
	} {
		if !t.Run(step.name, step.do) {
			t.FailNow()
		}
	}
}

// puppetExec runs what Puppet's exec runs, every minute: check and, unless that finds all well, apply.
func (c *cluster) puppetExec(t *testing.T) (end func()) {
	return everyMinute(t, func(ctx context.Context) {
		if labkit.Command(ctx, os.Getenv("DROVER"), "-i", c.path(), "check").Run() != nil {
			out, err := labkit.Command(ctx, os.Getenv("DROVER"), "-i", c.path(), "apply", "--non-interactive", "--lock-wait=30s").CombinedOutput()
			t.Logf("%s Puppet's apply: %v: %s", time.Now().Format(time.TimeOnly), err, lastLine(string(out)))
		}
	})
}

// waited adds the flag by which a command waits for Puppet's apply.
func waited(args ...string) []string { return append(args, "--lock-wait=10m") }

// webProcesses are the kubelets and the web servers on the nodes.
func (c *cluster) webProcesses(t *testing.T) (all []string) {
	for _, n := range c.nodes() {
		all = append(all, c.ssh(t, n, "systemctl show -P MainPID kubelet; grep -las 'http-por[t]=8080' /proc/[0-9]*/cmdline || :"))
	}
	return all
}

// refuses fails unless drover refuses with these words.
func (c *cluster) refuses(t *testing.T, words string, args ...string) {
	t.Helper()
	if r := c.drover(t, args...); r.Code == 0 || !strings.Contains(r.Stderr, words) {
		t.Errorf("want a refusal and %q: %s", words, r)
	}
}

// configMaps is a client on a node, which reaches the API by that node's load balancer.
func (c *cluster) configMaps(t *testing.T) typed.ConfigMapInterface {
	client, err := typed.NewForConfig(c.config(t, stayer, endpoint))
	if err != nil {
		t.Fatal(err)
	}
	return client.ConfigMaps("default")
}

func setNumber(ctx context.Context, client typed.ConfigMapInterface, name string, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err := client.Patch(ctx, name, types.MergePatchType, value(n), metav1.PatchOptions{})
	return err
}

// The first master is among the lost, because drover asks it first.
func (c *cluster) twoAreLost(t *testing.T) {
	recovery := waited("etcd", "recover", "--lost", "kube-master-1", "kube-master-3", "--confirm="+c.Name)
	c.refuses(t, "etcd has its quorum", recovery...)
	c.kubectl(t, "create", "configmap", "counter")
	uid := []string{"get", "node", "kube-master-2", "-o", "jsonpath={.metadata.uid}"}
	client, survivor := c.configMaps(t), c.kubectl(t, uid...)
	var acknowledged []time.Time
	var lost sync.WaitGroup
	for n := 0; setNumber(t.Context(), client, "counter", n) == nil; n++ {
		if acknowledged = append(acknowledged, time.Now()); n == 1000 { // the writes go on
			lost.Go(func() { c.Run(t, "power", "kill", "kube-master-1") })
			lost.Go(func() { // this one has only stopped working, at first
				_, _ = c.try(t.Context(), "kube-master-3", "systemctl stop ssh.socket ssh; systemctl kill --signal=STOP etcd")
			})
		}
		if n > 1000 && time.Since(acknowledged[1000]) > time.Minute {
			t.Fatal("writes go on without a quorum")
		}
	}
	lost.Wait()
	if len(acknowledged) <= 1000 {
		t.Fatalf("only %d writes before the loss", len(acknowledged))
	}
	c.refuses(t, "kube-master-3 is not lost: ", recovery...)
	c.Must(t, "power", "kill", "kube-master-3")
	c.refuses(t, "is not named as lost", "etcd", "recover", "--lost", "kube-master-1", "--confirm="+c.Name)

	c.killedAt(t, "done kube-master-2/recovery:begun", recovery...)
	c.refuses(t, "run `drover etcd recover --lost kube-master-1 kube-master-3` again", "apply", "--auto-approve")
	r := c.drover(t, recovery...)
	t.Logf("the recovery took %s: %s", r.Took.Round(time.Millisecond), r)
	if r.Code != 0 || !strings.Contains(r.Stderr, "those of the last second") {
		t.Fatal("want success, and to be told what may be lost")
	}
	c.login(t)
	have, err := strconv.Atoi(c.kubectl(t, "get", "configmap", "counter", "-o", "jsonpath={.data.n}"))
	if err != nil {
		t.Fatal(err)
	}
	last := len(acknowledged) - 1
	t.Logf("of %d acknowledged writes, %d are missing", last+1, max(0, last-have))
	if have < last && acknowledged[last].Sub(acknowledged[have+1]) > time.Second {
		t.Errorf("the last write is %d, and %d was acknowledged", have, last)
	}
	if c.kubectl(t, uid...) != survivor {
		t.Error("the survivor has lost its Node")
	}
	c.podIsScheduled(t)
	if r := c.drover(t, recovery...); r.Code != 0 || !strings.Contains(r.Stderr, "this recovery was made") {
		t.Errorf("a second recovery: %s", r)
	}
	c.drive(t, waited("apply", "--auto-approve")...)
	c.drive(t, waited("etcd", "snapshot")...)
}

func (c *cluster) lostComeBack(t *testing.T) {
	back := []string{"kube-master-1", "kube-master-3"}
	c.kubectl(t, "create", "configmap", "after-the-recovery")
	for _, m := range back {
		c.Must(t, "power", "on", m)
	}
	labkit.Await(t, 3*time.Minute, "them to have a quorum of their own, or to be stopped", func() error {
		_, err := c.try(t.Context(), back[0], "! systemctl is-enabled etcd || "+etcdctl+"endpoint health")
		return err
	})
	for _, h := range append(c.nodes(), "kube-master-2") {
		if backends := c.ssh(t, h, "grep '^    server kube-master-[123] ' /etc/drover/haproxy.cfg"); strings.Count(backends, "server") != 1 || !strings.Contains(backends, "kube-master-2") {
			t.Errorf("%s has the API servers %s", h, backends)
		}
	}
	c.login(t)
	c.kubectl(t, "get", "configmap", "after-the-recovery")
	if got := c.kubectl(t, "get", "endpointslice", "kubernetes", "-o", "jsonpath={.endpoints[*].addresses[*]}"); got != c.address("kube-master-2") {
		t.Errorf("pods reach the API at %s", got)
	}
	c.drive(t, waited("apply", "--auto-approve")...)
	for _, m := range back {
		c.ssh(t, m, "set -e; test -d /var/lib/etcd/member/wal; for u in etcd kube-apiserver kube-controller-manager kube-scheduler drover-controller kubelet; do "+
			"if systemctl is-active $u || systemctl is-enabled $u; then exit 1; fi; done")
	}
	labkit.Await(t, 2*time.Minute, "check to name them, while Puppet does not hold the lock", func() error {
		if r := c.drover(t, "check"); r.Code != 2 || strings.Count(r.Stdout+r.Stderr, "is back with the former etcd's data") != 2 {
			return errors.New(r.String())
		}
		return nil
	})
}

// One is reset, and the other has lost its disk.
func (c *cluster) threeAgain(t *testing.T) {
	c.Must(t, "power", "kill", "kube-master-3")
	c.drive(t, waited("reset", "kube-master-1", "--confirm="+c.Name)...)
	c.renew(t, "kube-master-3")
	c.drive(t, waited("apply", "--auto-approve")...)
	c.login(t)
	now(c.etcdMembers)(t)
	now(c.nodesReady)(t)
	c.inSync(t)
}

func (c *cluster) allAreLost(t *testing.T) {
	key, file := filepath.Join(stateDir, c.Name, "id_ed25519"), filepath.Join(t.TempDir(), "backup")
	c.kubectl(t, "create", "configmap", "watched")
	c.drive(t, waited("backup", "--out", file, "--recipient", labkit.Run(t, "", "ssh-keygen", "-y", "-f", key).Stdout)...)
	client := c.configMaps(t)
	watched := watchRevisions(t, client, "watched")
	write := func(from int) {
		for n := from; n < from+200; n++ {
			labkit.Await(t, time.Minute, "a write", func() error { return setNumber(t.Context(), client, "watched", n) })
		}
		labkit.Await(t, 2*time.Minute, "the watch to see the last write", func() error {
			if seen := watched(); len(seen) == 0 || seen[len(seen)-1].Data["n"] != fmt.Sprint(from+199) {
				return fmt.Errorf("it has seen %d", len(seen))
			}
			return nil
		})
	}
	write(0)
	image := c.Components(t).Image(t, "registry.k8s.io/e2e-test-images/agnhost").Name
	c.kubectl(t, "run", "late", "--image="+image, "--overrides", `{"spec": {"nodeName": "`+stayer+`"}}`, "--", "netexec", "--http-port=8099")
	c.kubectl(t, "wait", "--for=condition=Ready", "pod/late", "--timeout=90s", "--request-timeout=100s")
	const lateRuns = "grep -qas 'http-por[t]=8099' /proc/[0-9]*/cmdline"
	c.ssh(t, stayer, lateRuns)

	for _, m := range c.masters() {
		c.Must(t, "power", "kill", m)
	}
	c.renew(t, c.masters()...)
	c.refuses(t, "drover etcd recover --from FILE", "apply", "--auto-approve")
	restore := waited("etcd", "recover", "--from", file, "--identity", key)
	c.refuses(t, "on "+stayer+", these pods were made since the backup, and end: default/late\n", restore...) // not confirmed
	restore = append(restore, "--confirm="+c.Name)
	c.killedAt(t, "done kube-master-1/etcd:a cluster of one", restore...)
	c.refuses(t, "run `drover etcd recover --from FILE --identity KEY --survivor kube-master-1` again", "apply", "--auto-approve")
	r := c.drover(t, restore...)
	if t.Logf("the restore took %s: %s", r.Took.Round(time.Millisecond), r); r.Code != 0 {
		t.FailNow()
	}
	c.drive(t, waited("apply", "--auto-approve")...)
	c.login(t)
	now(c.etcdMembers)(t)
	now(c.nodesReady)(t)
	if word := c.kubectl(t, "get", "secret", "kept", "-o", `go-template={{.data.word | base64decode}}`); word != "early" {
		t.Errorf("the Secret has %q", word)
	}
	labkit.Await(t, 3*time.Minute, "the late pod to end", func() error {
		_, err := c.try(t.Context(), stayer, "! "+lateRuns)
		return err
	})
	write(1000)
	var before int64
	for _, seen := range watched() {
		revision, _ := strconv.ParseInt(seen.ResourceVersion, 10, 64)
		if revision <= before {
			t.Errorf("the watch saw revision %d after %d, with %v", revision, before, seen.Data)
		}
		before = max(before, revision)
	}
	c.inSync(t)
}

// watchRevisions watches a ConfigMap as a controller does: it goes on from the last revision that it has seen, and
// lists only when the API tells it to. The function that it returns tells what the watches have delivered.
func watchRevisions(t *testing.T, client typed.ConfigMapInterface, name string) func() []*corev1.ConfigMap {
	var mu sync.Mutex
	var seen []*corev1.ConfigMap
	ctx, only := t.Context(), metav1.ListOptions{FieldSelector: "metadata.name=" + name}
	watch := func() error {
		if only.ResourceVersion == "" {
			list, err := client.List(ctx, only)
			if err != nil {
				return err
			}
			only.ResourceVersion = list.ResourceVersion
		}
		w, err := client.Watch(ctx, only)
		if err != nil {
			return err
		}
		defer w.Stop()
		for e := range w.ResultChan() {
			switch o := e.Object.(type) {
			case *corev1.ConfigMap:
				mu.Lock()
				seen, only.ResourceVersion = append(seen, o), o.ResourceVersion
				mu.Unlock()
			case *metav1.Status:
				if o.Reason == metav1.StatusReasonExpired {
					only.ResourceVersion = ""
				}
				return errors.New(o.Message)
			}
		}
		return nil
	}
	go func() {
		for ; ctx.Err() == nil; pause(ctx) {
			_ = watch() // the API is away for minutes
		}
	}()
	return func() []*corev1.ConfigMap {
		mu.Lock()
		defer mu.Unlock()
		return seen
	}
}

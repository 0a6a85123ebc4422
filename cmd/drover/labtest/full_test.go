package labtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// A full etcd is reported with what takes the room, still answers reads, is saved in snapshots, and takes writes
// again after `drover etcd defrag`.
func TestFullEtcd(t *testing.T) {
	for _, masters := range []int{1, 3} {
		t.Run(fmt.Sprint("masters=", masters), func(t *testing.T) {
			c := begin(t, fullLab, shape{Masters: masters, Nodes: 1, EtcdArgs: etcdQuota(48)})
			c.bootstrap(t)
			c.fillAndMend(t)
		})
	}
}

func (c *cluster) fillAndMend(t *testing.T) {
	const lockWait = " --lock-wait=3m" // for Puppet's runs
	const defrag = "etcd defrag --auto-approve" + lockWait
	const kept = "/var/lib/drover/etcd-snapshots"
	for _, m := range c.masters() { // the timer leaves 15 % of a disk free, which the disk of this machine may not have
		c.ssh(t, m, "mkdir -p "+kept+" && mount -t tmpfs -o size=1g,mode=700 tmpfs "+kept)
	}
	endReads, endPuppet := c.readAPI(t), c.applyEveryMinute(t)

	t.Log("four fifths")
	for n, size := 0, c.etcdBytes(t); size < 39<<20; size = c.etcdBytes(t) {
		for range 1 + (39<<20-size)/2_000_000 {
			n++
			if err := c.putConfigMap(t, "history", n); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.shows(t, "status", 2, "etcd is nearly full", "of its quota of 48.0 MiB", "fix: `drover etcd defrag` frees the history")

	t.Log("full of history")
	c.fillEtcd(t, func(int) string { return "history" })
	c.shows(t, "status", 2, "etcd raises NOSPACE, so", "fix: `drover etcd defrag` frees the history")
	c.shows(t, "node cordon kube-node-1"+lockWait, 1, "database space exceeded", "fix: `drover etcd defrag`")
	c.tells(t, "etcd snapshot"+lockWait, 0)
	c.timerWithoutLeader(t, kept)
	c.tells(t, "check", 2, "etcd raises NOSPACE", "`drover etcd defrag`")
	c.tells(t, "apply --auto-approve"+lockWait, 0, "nothing to do")
	out := c.shows(t, defrag, 0, "raises it", "wait until this member is done")
	if order := regexp.MustCompile(`~ etcd-defrag:.*`).FindAllString(out, -1); len(order) != c.Masters || !strings.HasSuffix(order[c.Masters-1], "it leads") {
		t.Errorf("want all members, the leader last: %q", order)
	}
	c.defragmentedInTurn(t)
	c.writesAgain(t)

	t.Log("full of objects")
	c.fillEtcd(t, func(n int) string { return fmt.Sprint("live-", n) })
	labkit.Await(t, 4*time.Minute, "status to name the ConfigMaps", func() error {
		if r := c.drover(t, "status"); !regexp.MustCompile(`most of all \d+ configmaps .*\s+fix: delete objects`).MatchString(r.Stdout) {
			return errors.New(r.String())
		}
		return nil
	})
	c.kubectl(t, "delete", "configmaps", "-l", "fill")
	c.tells(t, defrag, 0)
	c.writesAgain(t)
	endReads()
	endPuppet()

	t.Log("objects beyond the quota, then a larger one")
	c.fillEtcd(t, func(n int) string { return fmt.Sprint("live-", n) })
	setQuota := func(mib int) {
		s := c.shape
		s.EtcdArgs = etcdQuota(mib)
		c.set(t, s)
		// Under the alarm no pod can report that it is Ready again.
		if r := c.drover(t, "apply", "--auto-approve"); r.Code != 0 && !strings.Contains(r.Stdout+r.Stderr, "waiting is of no use: etcd raises NOSPACE") {
			t.Fatal(r)
		}
	}
	setQuota(16) // the objects that filled the former quota may just fit it without the free pages
	c.shows(t, defrag, 1, "etcd is still full", "quota-backend-bytes")
	setQuota(96)
	// The alarm is still raised. A master leaves etcd, but taking its right to write away is itself a write.
	reset := "reset kube-master-3 --confirm=" + c.Name
	if c.Masters > 1 {
		c.shows(t, reset, 1, "a snapshot of etcd was saved", "write ConfigMap drover-addresses", "fix: `drover etcd defrag`")
	}
	c.tells(t, defrag, 0)
	c.kubectl(t, "create", "configmap", "again")
	if c.Masters > 1 {
		c.tells(t, reset, 0)
		if left := c.kubectl(t, "get", "nodes", "-o", "name") + c.kubectl(t, "get", "-n", "kube-system", "configmap", "drover-addresses", "-o", "jsonpath={.data}"); strings.Contains(left, "kube-master-3") {
			t.Errorf("the cluster still knows kube-master-3: %s", left)
		}
	}
}

// etcdQuota returns the arguments that set etcd's quota.
func etcdQuota(mib int) map[string]string {
	return map[string]string{"quota-backend-bytes": fmt.Sprint(mib << 20)}
}

// shows is like tells, and logs and returns the output.
func (c *cluster) shows(t *testing.T, command string, exit int, says ...string) string {
	t.Helper()
	r := c.drover(t, strings.Fields(command)...)
	t.Log(r)
	if r.Code != exit || slices.ContainsFunc(says, func(words string) bool { return !strings.Contains(r.Stdout+r.Stderr, words) }) {
		t.Errorf("%s: want exit code %d and %q", command, exit, says)
	}
	return r.Stdout
}

// etcdBytes returns the size of the first master's database.
func (c *cluster) etcdBytes(t *testing.T) (size int) {
	t.Helper()
	out := c.ssh(t, "kube-master-1", etcdctl+`endpoint status -w fields | sed -n 's/^"DBSize" : //p'`)
	if _, err := fmt.Sscan(out, &size); err != nil {
		t.Fatalf("%v: %q", err, out)
	}
	return size
}

// putConfigMap writes a ConfigMap of 900 kB, whose content depends on n.
func (c *cluster) putConfigMap(t *testing.T, name string, n int) error {
	t.Helper()
	object := fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":%q,"labels":{"fill":"yes"}},"data":{"x":"%d%s"}}`, name, n, strings.Repeat("x", 900_000))
	api, err := kubernetes.NewForConfig(c.config(t, "", c.address("kube-master-1")+":6443"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = api.CoreV1().ConfigMaps("default").Patch(t.Context(), name, types.ApplyPatchType, []byte(object), metav1.PatchOptions{FieldManager: "test"})
	return err
}

// fillEtcd writes ConfigMaps until etcd refuses them for lack of room.
func (c *cluster) fillEtcd(t *testing.T, name func(n int) string) {
	t.Helper()
	for n := range 200 {
		if err := c.putConfigMap(t, name(n), -n); err != nil {
			if !strings.Contains(err.Error(), "database space exceeded") {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("etcd does not get full")
}

// writesAgain checks that the API takes a write, and that the cluster recovers.
func (c *cluster) writesAgain(t *testing.T) {
	t.Helper()
	c.kubectl(t, "create", "configmap", "again")
	c.kubectl(t, "delete", "configmap", "again")
	labkit.Await(t, 3*time.Minute, "status to find no problem", func() error {
		if r := c.drover(t, "status"); r.Code != 0 {
			return errors.New(r.String())
		}
		return nil
	})
}

// timerWithoutLeader waits until the controllers' Lease has run out, makes a snapshot due, and waits for it.
func (c *cluster) timerWithoutLeader(t *testing.T, kept string) {
	t.Helper()
	labkit.Await(t, 2*time.Minute, "the controllers' Lease to run out", func() error {
		renewed, err := time.Parse(time.RFC3339, c.kubectl(t, "get", "lease", "-n", "kube-system", "drover-controller", "-o", "jsonpath={.spec.renewTime}"))
		if err == nil && time.Since(renewed) < 35*time.Second {
			err = fmt.Errorf("it was renewed at %s", renewed)
		}
		return err
	})
	c.ssh(t, "kube-master-1", "rm -f "+kept+"/etcd-*; touch "+kept+"/etcd-20200101T000000.000Z.db")
	labkit.Await(t, 3*time.Minute, "the timer to take a snapshot", func() error {
		_, err := c.try(t.Context(), "kube-master-1", `/opt/drover/etcd/current/etcdutl snapshot status "$(find `+kept+` -name 'etcd-*' -size +1M)"`)
		return err
	})
}

// defragmentedInTurn checks in the members' journals that each was defragmented once, and no two at the same time.
func (c *cluster) defragmentedInTurn(t *testing.T) {
	t.Helper()
	var events []string // "SECONDS MASTER"
	for _, m := range c.masters() {
		for _, at := range strings.Fields(c.ssh(t, m, `journalctl -q -u etcd -o short-unix | grep -E '"(starting|finished) defragment"' | cut -d' ' -f1`)) {
			events = append(events, at+" "+m)
		}
	}
	slices.Sort(events)
	t.Log("starts and ends of defragmentations:", events)
	turns := slices.CompactFunc(slices.Clone(events), func(a, b string) bool { return strings.Fields(a)[1] == strings.Fields(b)[1] })
	if len(events) != 2*c.Masters || len(turns) != c.Masters {
		t.Error("want a start and an end for each member, one member after the other")
	}
}

// applyEveryMinute runs `drover apply` as Puppet does, until end is called. No run may restart or delete anything.
func (c *cluster) applyEveryMinute(t *testing.T) (end func()) {
	return everyMinute(t, func(context.Context) {
		r := c.drover(t, "apply", "--auto-approve")
		t.Logf("Puppet's apply: exit %d: %s", r.Code, lastLine(r.Stdout))
		if strings.Contains(r.Stdout, " to restart") || strings.Contains(r.Stdout, " to delete") {
			t.Error(r)
		}
	})
}

// everyMinute calls do once a minute, until end is called or the test ends.
func everyMinute(t *testing.T, do func(context.Context)) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var runs sync.WaitGroup
	runs.Go(func() {
		for tick := time.Tick(time.Minute); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				do(ctx)
			}
		}
	})
	end = func() { cancel(); runs.Wait() }
	t.Cleanup(end)
	return end
}

// readAPI reads an object from each API server five times a second. A GET without a resource version goes to etcd. end
// stops that, and fails the test if a read has failed.
func (c *cluster) readAPI(t *testing.T) (end func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	for _, m := range c.masters() {
		client, err := plain(c.config(t, "", c.address(m)))
		if err != nil {
			t.Fatal(err)
		}
		read := func() error {
			answer, err := client.Get("https://" + c.address(m) + ":6443/api/v1/namespaces/default")
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			body, err := io.ReadAll(answer.Body)
			if err == nil && answer.StatusCode != http.StatusOK {
				err = fmt.Errorf("%s: %s", answer.Status, body)
			}
			return err
		}
		readers.Go(func() {
			var reads, failed int
			var slowest time.Duration
			for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
				began := time.Now()
				if err := read(); err != nil {
					if failed++; failed == 1 {
						t.Errorf("a read from %s has failed: %v", m, err)
					}
				}
				reads, slowest = reads+1, max(slowest, time.Since(began))
			}
			t.Logf("%s: %d of %d reads failed; the slowest took %s", m, failed, reads, slowest.Round(time.Millisecond))
		})
	}
	end = func() { cancel(); readers.Wait() }
	t.Cleanup(end)
	return end
}

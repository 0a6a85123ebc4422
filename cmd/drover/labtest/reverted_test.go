package labtest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Masters are reverted to snapshots of their machines. Each scene leaves a healthy cluster, and can run alone.
func TestRevertedMasters(t *testing.T) {
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 1, Routers: 1})
	c.bootstrap(t)
	for _, scene := range []struct {
		name string
		do   func(*testing.T)
	}{
		{"minority", func(t *testing.T) { c.twoAreReverted(t, "kube-master-1", laterWrites) }},
		{"majority", func(t *testing.T) { c.twoAreReverted(t, "kube-master-2", 0) }},
		{"follower", c.followerIsReverted},
		{"no false alarm", c.membersAgreeUnderWrites},
	} {
		if !t.Run(scene.name, scene.do) {
			t.FailNow()
		}
	}
}

// laterWrites is how many ConfigMaps are made after the machines' snapshots.
const laterWrites = 300

func (c *cluster) configMapsOn(t *testing.T, master string) typed.ConfigMapInterface {
	config := c.config(t, "", c.address(master)+":6443")
	config.QPS = -1
	client, err := typed.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	return client.ConfigMaps("default")
}

// writeLater makes the ConfigMaps. The result checks how many of them each member and each API server's cache has.
func (c *cluster) writeLater(t *testing.T) (allHave func(want int)) {
	scene, client := filepath.Base(t.Name()), c.configMapsOn(t, "kube-master-1")
	for n := range laterWrites {
		meta := metav1.ObjectMeta{Name: fmt.Sprint(scene, n), Labels: map[string]string{"scene": scene}}
		if _, err := client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: meta}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return func(want int) {
		for _, m := range c.masters() {
			keys := strings.Fields(c.ssh(t, m, etcdctl+"get --keys-only --prefix /registry/configmaps/default/"+scene))
			cached, err := c.configMapsOn(t, m).List(t.Context(), metav1.ListOptions{LabelSelector: "scene=" + scene, ResourceVersion: "0"})
			if err != nil || len(keys) != want || len(cached.Items) != want {
				t.Errorf("%s: etcd has %d and the API server %d, want %d: %v", m, len(keys), len(cached.Items), want, err)
			}
		}
	}
}

// giveEtcdLead makes a master etcd's leader.
func (c *cluster) giveEtcdLead(t *testing.T, to string) {
	labkit.Await(t, time.Minute, to+" to lead", func() (err error) {
		for _, m := range c.masters() { // only the leader accepts it
			if _, err = c.try(t.Context(), m, etcdctl+"move-leader $("+etcdctl+"member list | grep "+to+" | cut -d, -f1)"); err == nil {
				break
			}
		}
		return err
	})
}

// awaitFirstProblem waits until the first problem of status has these words. All must not be well until then.
func (c *cluster) awaitFirstProblem(t *testing.T, words string) {
	labkit.Await(t, 90*time.Second, "status to say "+words, func() error {
		problems := c.problems(t)
		if len(problems) == 0 {
			t.Fatal("status says that all is well")
		}
		if !strings.Contains(problems[0], words) {
			return errors.New(strings.Join(problems, "\n"))
		}
		return nil
	})
}

// Two masters are reverted while the third is off, and have a quorum before it is back.
func (c *cluster) twoAreReverted(t *testing.T, keep string, want int) {
	two := c.masters()[1:]
	c.giveEtcdLead(t, "kube-master-1")
	c.snapshotDisks(t, two...)
	c.giveEtcdLead(t, "kube-master-2") // both histories then have one election, so raft sees no conflict
	allHave := c.writeLater(t)
	c.Must(t, "power", "kill", "kube-master-1")
	c.revertDisks(t, two...)
	c.switchOn(t, two...)
	labkit.Await(t, time.Minute, "their quorum", func() error {
		_, err := c.try(t.Context(), two[0], etcdctl+"endpoint health")
		return err
	})
	c.switchOn(t, "kube-master-1")
	c.awaitFirstProblem(t, "hold different data")

	c.refuses(t, "no master joins, leaves", "reset", "kube-master-3", "--confirm="+c.Name)
	recipient := labkit.Run(t, "", "ssh-keygen", "-y", "-f", filepath.Join(stateDir, c.Name, "id_ed25519")).Stdout
	if r := c.drover(t, "backup", "--out", t.TempDir(), "--recipient", recipient); r.Code != 0 || !strings.Contains(r.Stdout, "it holds the data of kube-master-") {
		t.Error(r)
	}
	c.follow(t, operator{chooses: func(problem string, commands []string) []string {
		switch {
		case strings.Contains(problem, "hold different data"):
			return []string{"drover etcd recover --survivor " + keep}
		case strings.Contains(problem, "was lost in the recovery"):
			return commands
		}
		return commands[:min(1, len(commands))]
	}})
	allHave(want)
	dropped := slices.DeleteFunc(c.masters(), func(m string) bool { return m == keep })[0]
	c.ssh(t, dropped, "/opt/drover/etcd/current/etcdutl snapshot status /var/lib/drover/etcd-snapshots/dropped/etcd-*.db")
}

// The leader remembers what the follower had acknowledged.
func (c *cluster) followerIsReverted(t *testing.T) {
	const follower, fix = "kube-master-3", "`drover reset kube-master-3`, then `drover node replace kube-master-3`"
	c.giveEtcdLead(t, "kube-master-1")
	c.snapshotDisks(t, follower)
	allHave := c.writeLater(t)
	c.revertDisks(t, follower)
	c.switchOn(t, follower)
	c.awaitFirstProblem(t, fix)
	for _, args := range [][]string{{"check"}, {"apply", "--auto-approve"}} {
		r := c.drover(t, args...)
		if t.Log(r); r.Code == 0 || !strings.Contains(r.Stdout, fix) {
			t.Errorf("%s does not name the commands", args[0])
		}
	}
	c.follow(t, operator{})
	allHave(laterWrites)
}

func (c *cluster) membersAgreeUnderWrites(t *testing.T) {
	c.kubectl(t, "create", "configmap", "busy")
	client := c.configMapsOn(t, "kube-master-2")
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		compactions := 0
		for n := 1; ctx.Err() == nil; n++ {
			if setNumber(ctx, client, "busy", n) != nil || n%100 != 0 {
				continue
			}
			if now, err := client.Get(ctx, "busy", metav1.GetOptions{}); err == nil {
				if _, err := c.try(ctx, "kube-master-1", etcdctl+"compact "+now.ResourceVersion); err == nil {
					compactions++
				}
			}
		}
		if t.Logf("%d compactions, each after 100 writes", compactions); compactions < 10 {
			t.Error("too few")
		}
	})
	for n := range 100 {
		if r := c.drover(t, "status"); !strings.Contains(r.Stdout, "3 members hold the same data") {
			t.Fatalf("run %d: %s", n+1, r)
		}
	}
}

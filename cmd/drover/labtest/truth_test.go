package labtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
	"github.com/droverctl/drover/inventory/tiertest"
)

// Whatever a client behind a BIG-IP or kubectl notices, check names, and the fix that it prints ends it. What nobody
// notices yet is named as such, and what is harmless is not named.
func TestCheckKnowsWhatUsersKnow(t *testing.T) {
	c := sharedOdd(t)
	c.serve(t)
	draw := rand.New(rand.NewPCG(tiertest.Seed(t), 21))
	scenes := c.scenes(t)
	s := scenes[draw.IntN(len(scenes))]
	labkit.Await(t, time.Minute, "all to be well", func() error { return s.allWell(t) })

	t.Run("harmless changes", func(t *testing.T) {
		all := s.harmless()
		for _, i := range draw.Perm(len(all))[:10] {
			t.Log(all[i].name)
			all[i].do(t)
		}
		if err := s.users(t); err != nil {
			t.Error(err)
		}
		for _, command := range []string{"check", "status"} {
			if r := c.drover(t, command); r.Code != 0 || r.Stderr != "" {
				t.Error(r)
			}
		}
	}) // they stay, so that the disturbances are found among them

	for _, i := range draw.Perm(len(s.disturbances())) {
		s := scenes[draw.IntN(len(scenes))]
		d := s.disturbances()[i]
		if !t.Run(d.name, func(t *testing.T) { s.endure(t, d) }) && c.drover(t, "check").Code != 0 {
			t.FailNow() // the next would be judged by what is left of this one
		}
	}
	labkit.Await(t, time.Minute, "all to be well", func() error { return s.allWell(t) })
}

// scene is the cluster with the hosts that were drawn for one disturbance.
type scene struct {
	*cluster
	node, other string // the two nodes
	f5          string
	pod         map[string]string // the address of each node's pod
	service     map[string]string // and of the Service before it
	image       string
}

func (c *cluster) scenes(t *testing.T) (all []scene) {
	s := scene{cluster: c, pod: map[string]string{}, service: map[string]string{}}
	s.image = c.Components(t).Image(t, "registry.k8s.io/e2e-test-images/agnhost").Name
	for _, node := range c.nodes() {
		ways := c.ways(t, node)
		s.pod[node], s.service[node] = strings.TrimSuffix(ways[0], ":8080"), ways[1]
	}
	for i, node := range c.nodes() {
		for _, s.f5 = range c.routers() {
			s.node, s.other = node, c.nodes()[1-i]
			all = append(all, s)
		}
	}
	return all
}

// breakage is one way in which others break a running cluster.
type breakage struct {
	name string
	do   func(*testing.T)
	// seenBy fails once users notice it. It is nil if nobody does yet.
	seenBy check
	// says are words of one line of check. The last command in backquotes on that line is the fix.
	says []string
	// byHand does what that line asks for in words, before its command if it has one.
	byHand func(*testing.T)
	// sampled means that check finds it only in runs that draw the node for its test of logs.
	sampled bool
}

// notYet are the words by which check says that nobody notices something yet.
var notYet = regexp.MustCompile(`redundancy is gone|will end|still runs, but|from the next boot|will start without`)

// endure disturbs the cluster, has check name that, and does what check says.
func (s scene) endure(t *testing.T, d breakage) {
	d.do(t)
	var line string
	named := func() error {
		r := s.drover(t, "check")
		for line = range strings.Lines(r.Stdout) {
			if r.Code == 2 && !slices.ContainsFunc(d.says, func(words string) bool { return !strings.Contains(line, words) }) {
				t.Log(r.Stdout)
				return nil
			}
		}
		return fmt.Errorf("no line has %q: %s", d.says, r)
	}
	if d.seenBy != nil {
		labkit.Await(t, 90*time.Second, "users to notice", func() error {
			noticed := d.seenBy(t)
			if noticed == nil {
				return errors.New("all works")
			}
			t.Logf("noticed: %.120s", noticed)
			return nil
		})
		// The first check after that must know. Each draws two of the three hosts, and all of 12 miss one in 500,000 times.
		err := named()
		for n := 1; err != nil && d.sampled && n < 12; n++ {
			err = named()
		}
		if err != nil {
			t.Fatal(err)
		}
	} else {
		labkit.Await(t, 30*time.Second, "check to name it", named)
		if !notYet.MatchString(line) {
			t.Errorf("it does not say that nobody notices yet: %s", line)
		}
		if err := s.users(t); err != nil {
			t.Errorf("users notice: %v", err)
		}
	}
	if d.byHand != nil {
		d.byHand(t)
	}
	s.fix(t, line, d.byHand == nil)
	labkit.Await(t, 2*time.Minute, "the fix to end it", func() error {
		if err := s.silent(t); err != nil || d.seenBy == nil {
			return err
		}
		return d.seenBy(t)
	})
}

// fix runs the last command of a line of check: drover's or kubectl's here, any other where the line says.
func (s scene) fix(t *testing.T, line string, required bool) {
	_, advice, has := strings.Cut(line, "; fix: ")
	quoted := strings.Split(advice, "`")
	if !has || required && len(quoted) < 3 {
		t.Fatalf("no fix: %s", line)
	}
	if len(quoted) < 3 {
		return
	}
	command := quoted[len(quoted)-2]
	switch words := strings.Fields(command); {
	case command == "drover apply":
		s.apply(t)
	case !required:
	case words[0] == "kubectl":
		s.kubectl(t, words[1:]...)
	case words[0] == "no":
		s.inBGP(command)(t)
	default:
		hosts, _, _ := strings.Cut(line, ": ")
		s.ssh(t, hosts, command)
	}
}

func (s scene) silent(t *testing.T) error {
	if r := s.drover(t, "check"); r.Code != 0 {
		return errors.New(r.String())
	}
	return nil
}

func (s scene) allWell(t *testing.T) error { return errors.Join(s.users(t), s.silent(t)) }

// users asks all that users ask.
func (s scene) users(t *testing.T) error {
	asks := []check{s.clients, s.logs, s.names, s.newPod}
	errs := make([]error, len(asks))
	var wg sync.WaitGroup
	for i, ask := range asks {
		wg.Go(func() { errs[i] = ask(t) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// clients asks each pod from behind each BIG-IP: by its address, and often enough by its Service's to use each node.
func (s scene) clients(t *testing.T) error {
	var urls []string
	for _, node := range s.nodes() {
		urls = append(urls, "http://"+s.pod[node]+":8080/hostname", "http://"+s.service[node]+"/hostname?[1-6]")
	}
	for _, router := range s.routers() {
		out, err := s.try(t.Context(), router+"-client", "curl -sS -m 3 --parallel --parallel-immediate '"+strings.Join(urls, "' '")+"'")
		if n := strings.Count(out, "on-kube-node"); err != nil || n != 14 {
			return errors.Join(fmt.Errorf("behind %s: %d of 14 answers", router, n), err)
		}
	}
	return nil
}

// ask runs kubectl, and returns an error if that fails.
func (s scene) ask(t *testing.T, stdin string, args ...string) error {
	if r := s.tryKubectl(t, stdin, args...); r.Code != 0 {
		return fmt.Errorf("kubectl %s: %s", args[0], r.Stdout+r.Stderr)
	}
	return nil
}

func (s scene) logs(t *testing.T) error {
	return s.ask(t, "", "logs", "--tail=1", "--request-timeout=8s", "on-"+s.node)
}

func (s scene) names(t *testing.T) error {
	return s.ask(t, "", "exec", "on-"+s.node, "--", "/agnhost", "connect", "--timeout=5s", "kubernetes.default.svc.cluster.local.:443")
}

// newPod has a pod scheduled to the node and started there.
func (s scene) newPod(t *testing.T) error {
	name := fmt.Sprintf("new-%d", rand.Uint32())
	pod := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": %q}, "spec": {"nodeSelector": {"kubernetes.io/hostname": %q},
		"terminationGracePeriodSeconds": 1, "containers": [{"name": "pause", "image": %q, "args": ["pause"]}]}}`, name, s.node, s.image)
	if err := s.ask(t, pod, "create", "--validate=false", "-f", "-"); err != nil {
		return err
	}
	return errors.Join(s.ask(t, "", "wait", "--for=condition=Ready", "--timeout=15s", "pod/"+name), s.ask(t, "", "delete", "--wait=false", "pod/"+name))
}

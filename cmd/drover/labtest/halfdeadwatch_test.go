package labtest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// clientOf returns a client of one master's API server, whose watches have no time limit.
func (c *cluster) clientOf(t *testing.T, master string) *kubernetes.Clientset {
	config := c.config(t, "", c.at(master)+":6443")
	config.Timeout = 0
	return kubernetes.NewForConfigOrDie(config)
}

// inform calls seen with each state of the objects of a kind, as client-go's informers do, until the test ends.
func inform[T runtime.Object](t *testing.T, client rest.Interface, resource, namespace string, kind T, seen func(T)) {
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, resource, namespace, fields.Everything()), ObjectType: kind,
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: func(o any) { seen(o.(T)) }, UpdateFunc: func(_, o any) { seen(o.(T)) }},
	})
	go informer.RunWithContext(t.Context())
	soon, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if !cache.WaitForCacheSync(soon.Done(), informer.HasSynced) {
		t.Fatalf("the %s were not listed", resource)
	}
}

// watchNodes watches Nodes and their Leases. The end of it fails if one was ever not Ready, or not renewed for 30 seconds.
func (c *cluster) watchNodes(t *testing.T, nodes []string) (end func(*testing.T)) {
	var mu sync.Mutex
	unready, versions, renewed, longest := map[string]string{}, map[string]string{}, map[string]time.Time{}, map[string]time.Duration{}
	api := c.clientOf(t, soundMaster)
	inform(t, api.CoreV1().RESTClient(), "nodes", "", &corev1.Node{}, func(n *corev1.Node) {
		mu.Lock()
		defer mu.Unlock()
		for _, is := range n.Status.Conditions {
			if is.Type == corev1.NodeReady && is.Status != corev1.ConditionTrue {
				unready[n.Name] = is.LastTransitionTime.Format("15:04:05 ") + is.Message
			}
		}
	})
	inform(t, api.CoordinationV1().RESTClient(), "leases", corev1.NamespaceNodeLease, &coordinationv1.Lease{}, func(l *coordinationv1.Lease) {
		mu.Lock()
		defer mu.Unlock()
		switch versions[l.Name] {
		case l.ResourceVersion:
		case "":
			renewed[l.Name] = l.Spec.RenewTime.Time
		default:
			longest[l.Name], renewed[l.Name] = max(longest[l.Name], time.Since(renewed[l.Name])), time.Now()
		}
		versions[l.Name] = l.ResourceVersion
	})
	return func(t *testing.T) {
		mu.Lock()
		defer mu.Unlock()
		gaps := map[string]time.Duration{}
		for _, name := range nodes {
			gaps[name] = max(longest[name], time.Since(renewed[name])).Round(time.Second / 10)
			if why := unready[name]; why != "" {
				t.Errorf("%s was not Ready: %s", name, why)
			}
		}
		if t.Logf("the longest times between two renewals: %v", gaps); slices.Max(slices.Collect(maps.Values(gaps))) > 30*time.Second {
			t.Error("a Lease was not renewed for 30 seconds")
		}
	}
}

// ledger is a ConfigMap to which a client on the stayer adds numbered keys, and which a pod watches.
type ledger struct {
	c     *cluster
	name  string
	stop  func()
	tried atomic.Int64 // the number of the last key
	acked []string     // the keys that the API has confirmed; read it after stop
	seen  sync.Map     // by a key's number, when the pod first saw it
}

func (c *cluster) keepLedger(t *testing.T) *ledger {
	l := &ledger{c: c, name: fmt.Sprint("ledger-", time.Now().Unix())}
	c.kubectl(t, "create", "configmap", l.name)
	inform(t, c.podsClient(t, "stable-0", ailingMaster).CoreV1().RESTClient(), "configmaps", "default", &corev1.ConfigMap{}, func(m *corev1.ConfigMap) {
		for key := range m.Data {
			if n, err := strconv.ParseInt(key, 10, 64); err == nil && m.Name == l.name {
				l.seen.LoadOrStore(n, time.Now())
			}
		}
	})
	configs := kubernetes.NewForConfigOrDie(c.config(t, stayer, endpoint)).CoreV1().ConfigMaps("default")
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	l.stop = func() { cancel(); writing.Wait() }
	writing.Go(func() {
		for ; ctx.Err() == nil; pause(ctx) {
			key := fmt.Sprint(l.tried.Add(1))
			if _, err := configs.Patch(ctx, l.name, types.MergePatchType, fmt.Appendf(nil, `{"data":{%q:""}}`, key), metav1.PatchOptions{}); err == nil {
				l.acked = append(l.acked, key)
			}
		}
	})
	return l
}

// watchedSince fails unless the pod has seen the key first or a later one within ailmentLasts of began, and still sees new ones.
func (l *ledger) watchedSince(t *testing.T, first int64, began time.Time) {
	soonest, latest := time.Hour, time.Duration(0)
	for n, at := range l.seen.Range {
		if after := at.(time.Time).Sub(began); n.(int64) >= first {
			soonest, latest = min(soonest, after), max(latest, after)
		}
	}
	t.Logf("the pod's watch saw new writes from %s to %s", soonest.Round(time.Second), latest.Round(time.Second))
	if soonest > ailmentLasts || latest < ailmentLasts-10*time.Second {
		t.Error("the pod's watch is silent")
	}
}

// close ends the writing, and fails unless each master has all that was confirmed.
func (l *ledger) close(t *testing.T) {
	l.stop()
	t.Logf("%d of %d writes were confirmed", len(l.acked), l.tried.Load())
	for _, master := range l.c.masters() {
		m, err := l.c.clientOf(t, master).CoreV1().ConfigMaps("default").Get(t.Context(), l.name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if lost := slices.DeleteFunc(slices.Clone(l.acked), func(key string) bool { _, has := m.Data[key]; return has }); len(lost) > 0 {
			t.Errorf("%s has lost the writes %v", master, lost)
		}
	}
}

// podsClient returns a client in a pod's network, whose connection through the Service "kubernetes" leads to a master.
func (c *cluster) podsClient(t *testing.T, pod, master string) (api *kubernetes.Clientset) {
	environments, _ := filepath.Glob("/proc/[0-9]*/environ") // the pattern is valid
	i := slices.IndexFunc(environments, func(file string) bool {
		text, _ := os.ReadFile(file) // the process may have ended
		return bytes.Contains(text, []byte("HOSTNAME="+pod+"\x00"))
	})
	if i < 0 {
		t.Fatalf("no process of the pod %s runs", pod)
	}
	namespace := filepath.Join("../..", filepath.Dir(environments[i]), "ns/net") // from /run/netns
	config := c.config(t, "", c.kubectl(t, "get", "service", "kubernetes", "-o", "jsonpath={.spec.clusterIP}"))
	config.Timeout = 0
	config.Dial = func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = labkit.Within(namespace, func() (err error) {
			conn, err = (&net.Dialer{Timeout: 30 * time.Second}).DialContext(ctx, network, address) // as client-go's own
			return err
		})
		return conn, err
	}
	labkit.Await(t, time.Minute, "a connection to "+master, func() error {
		client, err := rest.HTTPClientFor(config)
		if err != nil {
			return err
		}
		answer, err := client.Get(config.Host + "/readyz")
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if api, err = kubernetes.NewForConfigAndClient(config, client); err != nil {
			return err
		}
		return answer.TLS.PeerCertificates[0].VerifyHostname(c.at(master))
	})
	return api
}

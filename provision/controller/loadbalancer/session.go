package loadbalancer

import (
	"context"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
)

// session is the loop's work with one version of the settings, during one term as the leader.
type session struct {
	loop.Env
	caches
	config   lbconfig.Config
	timing   timing
	report   *reporter
	devices  []*device
	rests    *rests
	awaiting sync.Map // the keys of Services: see awaitPods

	records queue // Services, for their finalizers and statuses
	gates   queue // pods
	advice  queue // Services, for how their pods stop
}

// newSession makes no request, and starts nothing.
func newSession(env loop.Env, t timing, settings []byte, logins map[string]lbconfig.Login) (*session, error) {
	config, err := lbconfig.Parse(settings)
	if err != nil {
		return nil, err
	}
	s := &session{Env: env, config: config, timing: t, report: &reporter{env: env, said: map[topic]map[notice]time.Time{}}}
	s.rests = &rests{configMaps: env.API.CoreV1().ConfigMaps(metav1.NamespaceSystem)}
	for _, c := range config.Devices {
		d, err := newDevice(s, c.With(logins[c.Name]))
		if err != nil {
			return nil, err
		}
		s.devices = append(s.devices, d)
	}
	return s, nil
}

// run works until ctx ends. Nothing is decided before all caches are complete.
func (s *session) run(ctx context.Context) {
	s.records, s.gates, s.advice = newQueue(ctx, s.timing.retry), newQueue(ctx, s.timing.retry), newQueue(ctx, time.Minute)
	for _, d := range s.devices {
		d.queue = newQueue(ctx, s.timing.retry)
	}
	var all sync.WaitGroup
	defer all.Wait()
	informers := s.informers()
	for _, informer := range informers {
		all.Go(func() { informer.RunWithContext(ctx) })
	}
	for _, informer := range informers {
		if !cache.WaitForCacheSync(ctx.Done(), informer.HasSynced) {
			return
		}
	}
	for err := s.rests.read(ctx); err != nil; err = s.rests.read(ctx) {
		s.Log.Error("Services are not balanced until the freed addresses can be read", "configmap", lbconfig.RestsName, "err", err)
		if wait.Sleep(ctx, s.timing.retry) != nil {
			return
		}
	}
	s.Log.Info("balancing Services", "bigips", len(s.devices), "members", s.config.Members)
	for _, d := range s.devices {
		d.book.services = s.services
		all.Go(func() { d.run(ctx) })
	}
	all.Go(func() { s.records.work(ctx, 2, s.record) })
	all.Go(func() { s.gates.work(ctx, 2, s.admit) })
	all.Go(func() { s.advice.work(ctx, 1, adviser{s, map[ltm.Key][]string{}}.advise) })
}

// informers sets the caches, and returns what fills them.
func (s *session) informers() (all []cache.Controller) {
	inform := func(o cache.InformerOptions) cache.Indexer {
		store, informer := cache.NewInformerWithOptions(o)
		all = append(all, informer)
		return store.(cache.Indexer) // it is one, because each has Indexers
	}
	s.services = inform(cache.InformerOptions{
		ListerWatcher: listWatch(s.API, s.API.CoreV1().Services(metav1.NamespaceAll), "", ""),
		ObjectType:    &corev1.Service{}, Transform: transform(s.slimService), Handler: onChange(s.serviceChanged),
		Indexers: cache.Indexers{byNamespace: cache.MetaNamespaceIndexFunc, byAddress: index(addressesOf)},
	})
	s.slices = inform(cache.InformerOptions{
		ListerWatcher: listWatch(s.API, s.API.DiscoveryV1().EndpointSlices(metav1.NamespaceAll), discoveryv1.LabelServiceName+",!"+corev1.IsHeadlessService, ""),
		ObjectType:    &discoveryv1.EndpointSlice{}, Transform: transform(slimSlice), Handler: onChange(s.sliceChanged),
		Indexers: cache.Indexers{byService: index(func(s *slice) []string { return []string{s.service.String()} })},
	})
	s.pods = inform(cache.InformerOptions{
		ListerWatcher: listWatch(s.API, s.API.CoreV1().Pods(metav1.NamespaceAll), "", ""),
		ObjectType:    &corev1.Pod{}, Transform: transform(slimPod), Handler: onChange(s.podChanged),
		Indexers: cache.Indexers{byAddress: index(func(p *pod) []string { return strings.Fields(p.address) }), byNamespace: index(func(p *pod) []string {
			if !p.closed {
				return nil
			}
			return []string{p.Namespace}
		})},
	})
	if s.config.PodCIDR.IsValid() {
		s.hosts = inform(cache.InformerOptions{
			ListerWatcher: listWatch(s.API, s.API.CoreV1().ConfigMaps(metav1.NamespaceSystem), "", "metadata.name="+manifests.AddressesName),
			ObjectType:    &corev1.ConfigMap{}, Handler: onChange(func(*corev1.ConfigMap) { s.enqueueAll(s.devices...) }), Indexers: cache.Indexers{},
		})
	}
	which := "spec.unschedulable=true"
	if s.config.Members == lbconfig.Nodes {
		which = ""
	}
	changed := onChange(func(*node) { s.enqueueAll(s.devices...) })
	changed.UpdateFunc = func(before, now any) {
		if before.(*node).nodeState != now.(*node).nodeState {
			s.enqueueAll(s.devices...)
		}
	}
	s.nodes = inform(cache.InformerOptions{
		ListerWatcher: listWatch(s.API, s.API.CoreV1().Nodes(), "", which),
		ObjectType:    &corev1.Node{}, Transform: transform(slimNode), Handler: changed, Indexers: cache.Indexers{},
	})
	return all
}

// service returns the cached Service, or nil.
func (s *session) service(key ltm.Key) *corev1.Service {
	svc, _ := lookUp[*corev1.Service](s.services, key.String())
	return svc
}

func (s *session) serviceChanged(svc *corev1.Service) {
	s.records.Add(keyOf(svc))
	s.advice.Add(keyOf(svc))
	s.enqueue(keyOf(svc))
	s.enqueueGates(svc.Namespace)
}

func (s *session) sliceChanged(one *slice) {
	if serves(s.config, s.service(one.service)) {
		s.enqueue(one.service)
		s.advice.Add(one.service)
	}
}

func (s *session) podChanged(p *pod) {
	for key := range s.awaiting.Range {
		if key := key.(ltm.Key); key.Namespace == p.Namespace {
			s.enqueue(key)
		}
	}
	if p.Labels == nil {
		return
	}
	s.gates.Add(ltm.Key{Namespace: p.Namespace, Name: p.Name})
	for _, svc := range s.selecting(p) {
		s.enqueue(keyOf(svc))
	}
}

func (s *session) enqueue(key ltm.Key) {
	for _, d := range s.devices {
		d.queue.Add(key)
	}
}

func (s *session) enqueueAll(devices ...*device) {
	for _, svc := range typed[*corev1.Service](s.services.List()) {
		if !hasFinalizer(svc) {
			continue
		}
		for _, d := range devices {
			d.queue.Add(keyOf(svc))
		}
	}
}

func (s *session) enqueueGates(namespace string) {
	for _, p := range indexed[*pod](s.pods, byNamespace, namespace) {
		s.gates.Add(ltm.Key{Namespace: p.Namespace, Name: p.Name})
	}
}

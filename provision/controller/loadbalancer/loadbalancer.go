package loadbalancer

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
)

// timing has the loop's intervals, which tests shorten.
type timing struct {
	permit  time.Duration // between two looks whether the loop has its roles
	reload  time.Duration // between two readings of all that a device has, at least
	recent  time.Duration // how old that reading may be when an address is given out, at least
	stats   time.Duration // between two readings of a device's counters
	save    time.Duration // between two calls of ltm.Balancer.Save
	retry   time.Duration // the longest pause before a device or the API is asked again
	explain time.Duration // how long a pod waits at its gate before an Event says for what
	ltm     ltm.Options
}

// requestLimit limits one request to the API.
const requestLimit = 15 * time.Second

// balancing is the loop. It runs one session for each version of the settings.
type balancing struct {
	loop.Env
	timing  timing
	logins  map[string]lbconfig.Login
	current atomic.Pointer[session] // nil without settings, and between two terms
}

// New returns the loop, and registers its metrics. Without the Secret of package lbconfig, it has no metrics, and
// watches nothing but that Secret. logins are by the names of the BIG-IPs.
func New(env loop.Env, logins map[string]lbconfig.Login) loop.Loop {
	b := newLoop(env, usualTiming())
	b.logins = logins
	return b
}

// AwaitRoles waits until the loop has its roles, and reports whether ctx is still live.
func AwaitRoles(ctx context.Context, env loop.Env) bool {
	return (&balancing{Env: env, timing: usualTiming()}).awaitRoles(ctx)
}

func usualTiming() timing {
	return timing{
		permit: 4 * time.Second, recent: time.Second, save: time.Second,
		reload: 10 * time.Second, stats: 10 * time.Second, retry: 4 * time.Second, explain: 30 * time.Second,
		ltm: ltm.Options{Turn: 100 * time.Millisecond}, // then the next namespace is served
	}
}

func newLoop(env loop.Env, t timing) *balancing {
	b := &balancing{Env: env, timing: t}
	env.Metrics.MustRegister(newCollector(b.current.Load))
	return b
}

// Run implements loop.Loop.
func (b *balancing) Run(ctx context.Context) {
	if !b.awaitRoles(ctx) {
		return
	}
	changed := make(chan struct{}, 1)
	secrets, watch := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: listWatch(b.API, b.API.CoreV1().Secrets(metav1.NamespaceSystem), "", "metadata.name="+lbconfig.SecretName),
		ObjectType:    &corev1.Secret{}, Handler: onChange(func(any) { signal(changed) }),
	})
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { watch.RunWithContext(ctx) })
	var running []byte // the settings of the session
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		secret, there := lookUp[*corev1.Secret](secrets, metav1.NamespaceSystem+"/"+lbconfig.SecretName)
		if !there {
			b.Log.Info("Services are no longer balanced: the Secret is gone. The BIG-IPs keep what they have", "secret", lbconfig.SecretName)
			stop()
			running = nil
			continue
		}
		settings := secret.Data[lbconfig.SecretKey]
		if running != nil && bytes.Equal(settings, running) {
			continue
		}
		next, err := newSession(b.Env, b.timing, settings, b.logins)
		if err != nil {
			b.Log.Error("the new settings for Services are not used: run `drover apply`", "secret", lbconfig.SecretName, "err", err)
			continue
		}
		stop()
		stop, running = b.start(ctx, next), settings
	}
}

// awaitRoles waits until the loop has its roles, which only a cluster with Services on BIG-IPs has, and reports whether
// ctx is still live. It logs why it waits: once for a refusal and once for any other error, until that changes.
func (b *balancing) awaitRoles(ctx context.Context) bool {
	for last := error(nil); ; {
		err := b.permitted(ctx)
		switch refused := apierrors.IsForbidden(err); {
		case ctx.Err() != nil:
			return false
		case err == nil:
			return true
		case last != nil && refused == apierrors.IsForbidden(last):
		case refused:
			b.Log.Info("Services are not balanced: the controller lacks the roles. `drover apply` grants them if a bigip has a services block", "err", err)
		default:
			b.Log.Error("Services are not balanced: the controller cannot check its roles, and tries again", "err", err)
		}
		if last = err; wait.Sleep(ctx, b.timing.permit) != nil {
			return false
		}
	}
}

// permitted returns nil if the loop has its roles. It asks for a Lease that only those roles allow: the audit log
// leaves Leases out, and would record each refused read of a Secret.
func (b *balancing) permitted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	_, err := b.API.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, lbconfig.SecretName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// start runs a session until stop is called, which waits for its end.
func (b *balancing) start(ctx context.Context, s *session) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { s.run(ctx) })
	b.current.Store(s)
	return func() {
		cancel()
		running.Wait()
		b.current.Store(nil)
	}
}

// signal wakes the reader of a channel that has room for one value.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

package controller

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/tools/record"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/certificates"
	"github.com/droverctl/drover/provision/controller/fence"
	"github.com/droverctl/drover/provision/controller/kubeletserving"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/controller/snapshots"
)

// Options configure a controller.
type Options struct {
	Kubeconfig string         // path of the file; the certificate that it names is read again when it changes
	Listen     string         // HOST:PORT of /healthz and /metrics
	Answer     []netip.Prefix // who may connect there, besides loopback
	Host       string         // name of this master, for the Lease and for Events
	Version    string         // drover's version
	Log        *slog.Logger
	ChildLog   io.Writer // gets the log of the process that balances Services
	Snapshots  snapshots.Schedule
	// CertificateLifetime is how long the certificates last that it renews. 0 means a year.
	CertificateLifetime time.Duration
}

// Defaults returns the paths and ports that `drover apply` installs the controller with.
func Defaults() Options {
	return Options{
		Kubeconfig: manifests.ControllerKubeconfig, Listen: fmt.Sprintf("127.0.0.1:%d", manifests.ControllerPort),
		Snapshots: snapshots.Schedule{Every: 6 * time.Hour}, CertificateLifetime: inventory.MaxCertificateLifetime.Duration(),
	}
}

// The times of the election. They are twice those of Kubernetes' own controllers, which halves the writes to etcd.
// After a leader's master has died, the pools of the BIG-IPs stand still for that long; their monitors and readiness gates bridge it.
const (
	leaseDuration = 30 * time.Second
	renewDeadline = 20 * time.Second
	retryPeriod   = 4 * time.Second
	// releaseLimit is how long a stopping leader tries to release the Lease. The API may be down.
	releaseLimit = 3 * time.Second
)

// Run runs the controller until ctx ends, and then returns nil. It only fails at its start, if the kubeconfig or
// an option is unusable. It waits for an API that does not answer, and stands for election again after it has lost the Lease.
func Run(ctx context.Context, o Options) error {
	if least := inventory.MinCertificateLifetime.Duration(); o.CertificateLifetime != 0 && o.CertificateLifetime < least {
		return fmt.Errorf("a certificate lifetime of %s is too short to renew in time: give %s or more", o.CertificateLifetime, least)
	}
	ctx = logr.NewContextWithSlogLogger(ctx, o.Log) // client-go logs there
	metrics, candidate := prometheus.NewRegistry(), &candidate{pause: 3 * leaseDuration}
	var env loop.Env
	var end func()
	config, err := loadConfig(o.Kubeconfig)
	if err == nil {
		env, end, err = newEnv(ctx, config, o.Host, o.Log, metrics)
	}
	if err != nil {
		return diag.WithFix(fmt.Errorf("%s: %w", o.Kubeconfig, err), "`drover apply` writes this file and its certificate on the masters")
	}
	defer end()
	env.Resign = candidate.resign
	fencing, err := fence.New(env, config)
	if err != nil {
		return err
	}
	health := newHealth(metrics, o.Version)
	timer := snapshots.New(env, o.Snapshots)
	services := &balancer{env: env, options: o, scrapes: make(chan chan []*dto.MetricFamily)}
	lead := leader{loops: []loop.Loop{kubeletserving.New(env), timer, services}, health: health}
	address, stop := health.serve(ctx, o.Listen, o.Answer, prometheus.Gatherers{metrics, services}, o.Log)
	defer stop()
	self := newIdentity(o.Host, address, time.Now())
	election := leaderelection.LeaderElectionConfig{
		Name: manifests.ControllerName, ReleaseOnCancel: true,
		LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
		Lock: observedLock{health: health, self: self, Interface: &resourcelock.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: manifests.ControllerName}, Client: env.API.CoordinationV1(),
			LockConfig: resourcelock.ResourceLockConfig{Identity: self.String()},
		}},
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: lead.run, OnStoppedLeading: func() {}},
	}
	elector, err := leaderelection.NewLeaderElector(election)
	if err != nil {
		return err
	}
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return fmt.Errorf("reporting the start to systemd: %w", err)
	}
	o.Log.Info("started", "version", o.Version)
	var unelected sync.WaitGroup // on every master: without valid certificates there is no leader
	unelected.Go(func() { certificates.New(env, o.CertificateLifetime).Run(ctx) })
	unelected.Go(func() { fencing.Run(ctx) })
	unelected.Go(func() { lead.whileFull(ctx, timer, etcdFull) })
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer unelected.Wait()
		candidate.stand(ctx, elector.Run)
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(releaseLimit):
	}
	return nil
}

// loadConfig returns the settings of the API's client.
func loadConfig(kubeconfig string) (*rest.Config, error) {
	file, err := clientcmd.LoadFromFile(kubeconfig)
	if err != nil {
		return nil, err
	}
	config, err := clientcmd.NewDefaultClientConfig(*file, nil).ClientConfig()
	if err != nil {
		return nil, err
	}
	return tuned(config), nil
}

// newEnv returns what loops share, and the function that ends the recording of Events.
func newEnv(ctx context.Context, config *rest.Config, host string, log *slog.Logger, metrics prometheus.Registerer) (loop.Env, func(), error) {
	api, err := kubernetes.NewForConfig(config)
	if err != nil {
		return loop.Env{}, nil, err
	}
	events := record.NewBroadcaster(record.WithContext(ctx))
	events.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: api.CoreV1().Events("")})
	recorder := events.NewRecorder(scheme.Scheme, corev1.EventSource{Component: manifests.ControllerName, Host: host})
	return loop.Env{API: api, Log: log, Metrics: metrics, Events: recorder}, events.Shutdown, nil
}

func tuned(config *rest.Config) *rest.Config {
	config.UserAgent, config.ContentType = manifests.ControllerName, runtime.ContentTypeProtobuf
	config.QPS, config.Burst = 50, 100 // a thousand requests that have waited for a controller take 20 seconds
	return config
}

// leader runs the loops that only the holder of the Lease runs.
type leader struct {
	loops  []loop.Loop
	health *health
	term   sync.Mutex // client-go does not wait for the end of one term before it starts the next
}

// run runs the loops until the Lease is lost, which ends ctx.
func (l *leader) run(ctx context.Context) {
	l.term.Lock()
	defer l.term.Unlock()
	l.health.leader.Set(1)
	defer l.health.leader.Set(0)
	var all sync.WaitGroup
	for _, one := range l.loops {
		all.Go(func() { one.Run(ctx) })
	}
	all.Wait()
}

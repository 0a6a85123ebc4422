package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"reflect"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/provision/controller/loadbalancer"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file runs the loop for Services in a child process. It reads what all teams and the BIG-IPs write, so it gets neither
// root nor the CAs' keys, and the other loops outlast it. The leader hands it what it needs on its standard input.

// BalanceCommand is the command of drover that calls Balance.
const BalanceCommand = "balance"

const (
	// balancerUser is an ID that neither Debian nor Red Hat gives to a user.
	balancerUser = 65533
	// beat is how often the leader tells the child to go on. The child ends after five without that: its parent
	// may hang, and another master lead.
	beat = time.Second
)

// handover is the first message to the child. It has passwords. Each further one is true to ask for the metrics, or false.
type handover struct {
	Server, ServerName, Host string
	CA, Cert, Key            []byte
	Logins                   map[string]lbconfig.Login
}

// balancer is the loop that keeps the child running, and a gatherer of its metrics.
type balancer struct {
	env     loop.Env
	options Options
	scrapes chan chan []*dto.MetricFamily
	running atomic.Bool
}

// handover reads the files, which change with each renewal, rotation or new password.
func (b *balancer) handover() (handover, error) {
	config, err := loadConfig(b.options.Kubeconfig)
	if err == nil {
		err = rest.LoadTLSFiles(config)
	}
	if err != nil {
		return handover{}, err
	}
	logins, err := lbconfig.ReadLogins()
	return handover{config.Host, config.ServerName, b.options.Host, config.CAData, config.CertData, config.KeyData, logins}, err
}

// Run implements loop.Loop.
func (b *balancer) Run(ctx context.Context) {
	for loadbalancer.AwaitRoles(ctx, b.env) {
		h, err := b.handover()
		if err == nil {
			err = b.runChild(ctx, h, &syscall.Credential{Uid: balancerUser, Gid: balancerUser})
		}
		if errors.Is(err, syscall.EPERM) { // an earlier drover has written its unit, and the passwords into the Secret
			b.env.Log.Error("Services are balanced as root, because the unit does not allow another user: run `drover apply` with this version")
			err = b.runChild(ctx, h, nil)
		}
		if err != nil && ctx.Err() == nil {
			b.env.Log.Error("the process that balances Services is started again", "err", err)
			for name := range h.Logins { // the next child takes that back
				b.env.Events.Event(loadbalancer.About(name), corev1.EventTypeWarning, "Unusable", "the process that balances Services has ended: "+err.Error())
			}
			_ = wait.Sleep(ctx, 2*beat) // the loop ends with ctx
		}
	}
}

// runChild returns when the child has ended: by itself, with ctx, or because the files have changed.
func (b *balancer) runChild(ctx context.Context, h handover, as *syscall.Credential) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	child := exec.CommandContext(ctx, "/proc/self/exe", BalanceCommand)
	child.Args[0], child.Env, child.Stderr = os.Args[0], []string{}, b.options.ChildLog
	child.SysProcAttr = &syscall.SysProcAttr{Credential: as}
	in, inErr := child.StdinPipe()
	out, outErr := child.StdoutPipe()
	if err := cmp.Or(inErr, outErr); err != nil {
		return err
	}
	child.Cancel, child.WaitDelay = in.Close, 2*beat
	if err := child.Start(); err != nil {
		return err
	}
	b.running.Store(true)
	defer b.running.Store(false)
	tell, answers, tick := json.NewEncoder(in), json.NewDecoder(out), time.NewTicker(beat)
	defer tick.Stop()
	for err := tell.Encode(h); err == nil; {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-tick.C:
			if now, unread := b.handover(); unread == nil && !reflect.DeepEqual(now, h) {
				stop()
			}
			err = tell.Encode(false)
		case result := <-b.scrapes:
			hangs := time.AfterFunc(10*beat, stop)
			var encoded [][]byte
			if err = tell.Encode(true); err == nil {
				err = answers.Decode(&encoded)
			}
			hangs.Stop()
			result <- decodeMetrics(encoded)
		}
	}
	if err := child.Wait(); ctx.Err() == nil {
		return cmp.Or(err, errors.New("it has ended"))
	}
	return nil
}

func decodeMetrics(encoded [][]byte) (all []*dto.MetricFamily) {
	for _, one := range encoded {
		if family := new(dto.MetricFamily); proto.Unmarshal(one, family) == nil {
			all = append(all, family)
		}
	}
	return all
}

// Gather implements prometheus.Gatherer. Without a child there are no metrics.
func (b *balancer) Gather() ([]*dto.MetricFamily, error) {
	if !b.running.Load() {
		return nil, nil
	}
	result := make(chan []*dto.MetricFamily, 1)
	select {
	case b.scrapes <- result:
		return <-result, nil
	case <-time.After(5 * beat):
		return nil, nil
	}
}

// Balance is the child. It runs the loop for Services until in ends or falls silent, and writes metrics to out.
func Balance(ctx context.Context, in io.Reader, out io.Writer, log *slog.Logger) error {
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // it is the largest process of the unit anyway
	debug.SetMemoryLimit(192 << 20)
	orders := json.NewDecoder(in)
	var h handover
	if orders.Decode(&h) != nil { // the error may quote a password
		return errors.New("this command is for drover's controller alone")
	}
	ctx, stop := context.WithCancel(logr.NewContextWithSlogLogger(ctx, log))
	defer stop()
	metrics := prometheus.NewRegistry()
	config := tuned(&rest.Config{Host: h.Server, TLSClientConfig: rest.TLSClientConfig{ServerName: h.ServerName, CAData: h.CA, CertData: h.Cert, KeyData: h.Key}})
	env, end, err := newEnv(ctx, config, h.Host, log, metrics)
	if err != nil {
		return fmt.Errorf("the client of the API: %w", err)
	}
	defer end()
	balancing := loadbalancer.New(env, h.Logins)
	silence := time.AfterFunc(5*beat, stop)
	go func() {
		defer stop()
		for scrape := false; orders.Decode(&scrape) == nil; silence.Reset(5 * beat) {
			if !scrape {
				continue
			}
			families, _ := metrics.Gather() // it returns what it has
			encoded := make([][]byte, len(families))
			for i, family := range families {
				encoded[i], _ = proto.Marshal(family) // they were built by the library
			}
			if json.NewEncoder(out).Encode(encoded) != nil {
				return
			}
		}
	}()
	balancing.Run(ctx)
	return nil
}

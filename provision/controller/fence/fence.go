// Package fence is the loop that makes clients leave an API server which has lost its etcd. It runs on every master.
//
// Such a server keeps its connections and answers their pings, so a pod's watch through the Service "kubernetes" would
// stay silent for good. The loop kills the server. systemd starts it again, and it gets new clients once it is ready.
package fence

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/local"
	"github.com/droverctl/drover/provision/internal/wait"
)

const (
	// patience is how long an API server may be without its etcd. By then the others have taken it out of the Service
	// "kubernetes": its entry lasts 15 seconds, and they look every 10. A Node counts as lost after 50.
	patience = 25 * time.Second
	every    = 2 * time.Second
)

// fence has what the loop sees and does. Each question is answered with false if it could not be asked.
type fence struct {
	lostEtcd    func(context.Context) bool // this master's API server says so
	otherServes func(context.Context) bool // the cluster's endpoint leads to an API server that is ready
	noLeader    func(context.Context) bool // this master's etcd says so
	kill        func(context.Context)
}

// New returns the loop. api has the cluster's endpoint and CA; it is an error if the CA cannot be read.
func New(env loop.Env, api *rest.Config) (loop.Loop, error) {
	trust, err := rest.TLSConfigFor(rest.AnonymousClientConfig(api))
	if err != nil {
		return nil, err
	}
	says := func(server, prefix string) func(context.Context) bool {
		return func(ctx context.Context) bool {
			page, err := loop.Page(ctx, trust, server+"/readyz")
			return err == nil && hasLine(page, prefix) // a server that does not answer has no clients to keep, or to take
		}
	}
	return fence{
		lostEtcd:    says(fmt.Sprintf("https://127.0.0.1:%d", manifests.APIServerPort), "[-]etcd failed"),
		otherServes: says(api.Host, "ok"),
		noLeader: func(ctx context.Context) bool {
			page, err := loop.EtcdPage(ctx, "/metrics")
			if err != nil {
				env.Log.Warn("this master's API server has lost its etcd, and is left running: whether the master is cut off is not known", "err", err)
			}
			return hasLine(page, "etcd_server_has_leader 0")
		},
		kill: func(ctx context.Context) {
			env.Log.Warn("killing this master's API server, so that its clients go to the others: it has lost its etcd", "for", patience)
			// A stop in good order would wait a minute for requests that cannot end.
			kill := host.Cmd{Argv: []string{"systemctl", "kill", "--signal=KILL", manifests.APIServerUnit}}
			if _, err := local.Host("this master").Run(ctx, kill); err != nil {
				env.Log.Error("the API server was not killed", "err", err)
			}
		},
	}, nil
}

// Run implements loop.Loop. An etcd that is slow or down on all masters is no reason to kill: the clients have nowhere
// to go, and API servers that start add load. A master without a leader may be cut off from those that serve. It
// cannot tell that from a lost quorum, so its API server is killed then too.
func (f fence) Run(ctx context.Context) {
	well := time.Now()
	for wait.Sleep(ctx, every) == nil {
		switch {
		case !f.lostEtcd(ctx):
			well = time.Now()
		case time.Since(well) >= patience && (f.otherServes(ctx) || f.noLeader(ctx)) && f.lostEtcd(ctx):
			f.kill(ctx)
			well = time.Now()
		}
	}
}

// hasLine reports whether a line of a page begins with prefix.
func hasLine(page, prefix string) bool { return strings.Contains("\n"+page, "\n"+prefix) }

// Package fence is the loop that makes clients leave an API server which has lost its etcd. It runs on every master.
//
// Such a server keeps its connections and answers their pings, so a pod's watch through the Service "kubernetes" would
// stay silent for good. The loop kills the server. systemd starts it again, and it gets new clients once it is ready.
package fence

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/local"
	"github.com/droverctl/drover/provision/internal/wait"
)

const (
	// patience is how long an API server may be without its etcd. By then the others have taken it out of the Service
	// "kubernetes": its entry lasts 15 seconds, and they look every 10. A Node counts as lost after 50.
	patience = 25 * time.Second
	every    = 2 * time.Second
	// askLimit is more than the two checks of etcd in /readyz, which take 2 seconds each to fail.
	askLimit = 6 * time.Second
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
	// A connection that is kept could lead to the server in question.
	client := &http.Client{Timeout: askLimit, Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	return fence{
		lostEtcd:    hasLine(client, fmt.Sprintf("https://127.0.0.1:%d/readyz", manifests.APIServerPort), "[-]etcd failed"),
		otherServes: hasLine(client, api.Host+"/readyz", "ok"),
		noLeader:    hasLine(client, fmt.Sprintf("http://127.0.0.1:%d/metrics", manifests.EtcdMetricsPort), "etcd_server_has_leader 0"),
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

// hasLine returns a function that reports whether a line of the page at url begins with prefix.
func hasLine(client *http.Client, url, prefix string) func(context.Context) bool {
	return func(ctx context.Context) bool {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return false
		}
		answer, err := client.Do(request)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		page, err := io.ReadAll(io.LimitReader(answer.Body, 4<<20))
		return err == nil && strings.Contains("\n"+string(page), "\n"+prefix)
	}
}

package kube

import (
	"os"
	"sync"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/etcd/etcdtest"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube/kubetest"
)

// server is a real kube-apiserver, shared by the tests of this package. The first call of admin starts it.
var (
	server     *kubetest.Server
	serverDir  string
	serverOnce sync.Once
	errServer  error
)

func TestMain(m *testing.M) {
	m.Run()
	if server != nil {
		server.Stop()
	}
	if serverDir != "" {
		os.RemoveAll(serverDir)
	}
}

// admin returns a client of the real API server with all permissions.
func admin(t *testing.T) *Client {
	t.Helper()
	etcd, api := tiertest.Component(t, "etcd", "etcd"), tiertest.Component(t, "kubernetes", "kube-apiserver")
	serverOnce.Do(func() {
		if serverDir, errServer = os.MkdirTemp("", "kubetest-"); errServer == nil {
			server, errServer = kubetest.Start(serverDir, etcd, api)
		}
	})
	if errServer != nil {
		t.Fatal(errServer)
	}
	return connect(t, server.Admin)
}

func connect(t *testing.T, as etcdtest.Pair) *Client {
	t.Helper()
	c, err := Connect(Config{Server: server.URL, CA: server.CA, ClientCert: as.Cert, ClientKey: as.Key,
		Timeout: 20 * time.Second, Warn: func(s string) { t.Logf("warning: %s", s) }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

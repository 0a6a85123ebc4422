package snapshot

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/droverctl/drover/provision/internal/etcd"
)

// CompareHere compares etcd's members from the master that this process runs on, with that master's certificate.
func CompareHere(ctx context.Context) etcd.Agreement { return defaultLayout().compare(ctx) }

// connect returns a client of this master's etcd. timeout limits a request; 0 is the client's default.
func connect(endpoint, pki string, timeout time.Duration) (*etcd.Client, error) {
	config := etcd.Config{Endpoints: []string{endpoint}, Timeout: timeout}
	var errs [3]error
	config.CA, errs[0] = os.ReadFile(pki + "/ca.crt")
	config.Cert, errs[1] = os.ReadFile(pki + "/healthcheck-client.crt")
	config.Key, errs[2] = os.ReadFile(pki + "/healthcheck-client.key")
	if err := cmp.Or(errs[:]...); err != nil {
		return nil, err
	}
	return etcd.Connect(config)
}

func (a layout) compare(ctx context.Context) etcd.Agreement {
	client, err := connect(a.endpoint, a.pki, 0)
	if err != nil {
		return etcd.Agreement{Err: err}
	}
	defer client.Close()
	status, err := client.Status(ctx)
	if err != nil {
		return etcd.Agreement{Err: err}
	}
	return client.Compare(ctx, status)
}

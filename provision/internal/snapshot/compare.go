package snapshot

import (
	"cmp"
	"context"
	"os"

	"github.com/droverctl/drover/provision/internal/etcd"
)

// CompareHere compares etcd's members from the master that this process runs on, with that master's certificate.
func CompareHere(ctx context.Context) etcd.Agreement { return defaultLayout().compare(ctx) }

func (a layout) compare(ctx context.Context) etcd.Agreement {
	config := etcd.Config{Endpoints: []string{a.endpoint}}
	var errs [3]error
	config.CA, errs[0] = os.ReadFile(a.pki + "/ca.crt")
	config.Cert, errs[1] = os.ReadFile(a.pki + "/healthcheck-client.crt")
	config.Key, errs[2] = os.ReadFile(a.pki + "/healthcheck-client.key")
	if err := cmp.Or(errs[:]...); err != nil {
		return etcd.Agreement{Err: err}
	}
	client, err := etcd.Connect(config)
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

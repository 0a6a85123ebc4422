package etcd

import (
	"bytes"
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/droverctl/drover/provision/internal/wait"
)

const (
	// scanPage is how many keys one request reads. A value can have a megabyte.
	scanPage = 50
	// scanLimit is the time limit of one such request.
	scanLimit = time.Minute
)

// KeysNotStarting reads the keys below dir through the quorum. It returns those whose value does not begin with start,
// and how many keys there are in all.
func (c *Client) KeysNotStarting(ctx context.Context, dir string, start []byte) (keys []string, all int, _ error) {
	for from := dir; ; {
		limited, cancel := wait.WithTimeout(ctx, scanLimit)
		page, err := c.all.Get(limited, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(dir)), clientv3.WithLimit(scanPage))
		cancel()
		if err != nil {
			return nil, 0, fmt.Errorf("etcd: read %s: %w", dir, c.all.cause(err))
		}
		for _, kv := range page.Kvs {
			if !bytes.HasPrefix(kv.Value, start) {
				keys = append(keys, string(kv.Key))
			}
			all, from = all+1, string(kv.Key)+"\x00"
		}
		if !page.More {
			return keys, all, nil
		}
	}
}

// ValuesOf returns the values below dir as a member that has started has them. It needs no quorum.
func (c *Client) ValuesOf(ctx context.Context, m Member, dir string) (values [][]byte, _ error) {
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	one, err := c.open(m.ClientURLs...)
	if err != nil {
		return nil, err
	}
	defer one.Close()
	found, err := one.Get(ctx, dir, clientv3.WithPrefix(), clientv3.WithSerializable())
	if err != nil {
		return nil, fmt.Errorf("etcd: read %s on %s: %w", dir, m, one.cause(err))
	}
	for _, kv := range found.Kvs {
		values = append(values, kv.Value)
	}
	return values, nil
}

package etcd

import (
	"context"
	"io"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/droverctl/drover/provision/internal/wait"
)

// Revision reads through the quorum, and returns the revision. The member that answers then knows all that was
// confirmed before. It writes nothing, so it works while etcd is full.
func (c *Client) Revision(ctx context.Context) (int64, error) {
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	answer, err := c.all.Get(ctx, "health", clientv3.WithKeysOnly())
	if err != nil {
		return 0, c.all.cause(err)
	}
	return answer.Header.Revision, nil
}

// Snapshot returns a reader of a member's database, followed by its SHA-256 digest. A member that is cut off from the
// others sends what it has, which may be old.
func (c *Client) Snapshot(ctx context.Context) (io.ReadCloser, error) {
	r, err := c.all.Snapshot(ctx)
	return r, c.all.cause(err)
}

package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Storage is the format of a member's data. Seconds after the last member runs a new minor version, all change to its
// format, and the earlier one no longer starts. A downgrade changes the format back while all still run.
type Storage struct {
	Version     string // such as "3.6.0"
	Downgrading bool   // a downgrade is enabled; it ends by itself when all members run the earlier version
}

// EnableDowngrade has all members change their data to the format of an earlier minor version, such as "3.6". etcd
// refuses unless all members answer and run the minor version after that one. A downgrade that is enabled already is no
// error.
func (c *Client) EnableDowngrade(ctx context.Context, minor string) error {
	return c.downgrade(ctx, clientv3.DowngradeEnable, minor, rpctypes.ErrDowngradeInProcess)
}

// CancelDowngrade ends a downgrade, if one is enabled.
func (c *Client) CancelDowngrade(ctx context.Context) error {
	return c.downgrade(ctx, clientv3.DowngradeCancel, "", rpctypes.ErrNoInflightDowngrade)
}

func (c *Client) downgrade(ctx context.Context, action clientv3.DowngradeAction, minor string, already error) error {
	err := c.permitted(ctx, func(ctx context.Context) error {
		_, err := c.all.Downgrade(ctx, action, minor)
		return c.all.cause(err)
	})
	if err != nil && !errors.Is(err, already) {
		return fmt.Errorf("etcd: downgrade: %w", err)
	}
	return nil
}

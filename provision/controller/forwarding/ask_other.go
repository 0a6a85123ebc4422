//go:build !linux

package forwarding

import (
	"context"
	"errors"
	"net/netip"
)

// Ask works only on Linux.
func Ask(context.Context, netip.Addr, netip.AddrPort) (int, error) { return 0, errors.ErrUnsupported }

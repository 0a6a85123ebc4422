package listener

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

var (
	//go:embed listen.sh
	listenScript host.Code
	//go:embed unlisten.sh
	unlistenScript host.Code
)

// UnitPrefix is the prefix of the listeners' unit names.
const UnitPrefix = "drover-ports-"

// maxLifetime is the maximum lifetime of a listener: long enough for the tests, and short enough not to block the next run.
const maxLifetime = 45 * time.Second

// Start makes a host listen on the addresses until stop is called. Call stop after an error too, unless it is a *host.ExitError:
// the host may be listening.
func Start(ctx context.Context, h host.Writer, at []netip.AddrPort) (stop func(context.Context) error, err error) {
	nonce := make([]byte, 4)
	rand.Read(nonce)
	unit := UnitPrefix + hex.EncodeToString(nonce)
	var addresses, sockets []string
	for _, a := range at {
		addresses, sockets = append(addresses, a.String()), append(sockets, ProcAddress(a))
	}
	header := host.Header("listen", [][2]string{
		{"prefix", UnitPrefix}, {"unit", unit}, {"seconds", fmt.Sprint(wait.Stretch(ctx, maxLifetime).Seconds())},
		{"addresses", strings.Join(addresses, " ")}, {"sockets", strings.Join(sockets, " ")},
	}...)
	_, err = h.Run(ctx, host.Script{Text: host.Whole(header + socketsScript + listenScript), Limit: 15 * time.Second}.Cmd())
	return func(ctx context.Context) error { return stopUnit(ctx, h, unit) }, err
}

// ErrEnded means that a listener exited before it was stopped.
var ErrEnded = errors.New("the temporary listener exited too early")

// stopUnit stops a listener to free its ports, even if ctx is canceled.
func stopUnit(ctx context.Context, h host.Writer, unit string) error {
	ctx, cancel := wait.WithTimeout(context.WithoutCancel(ctx), 15*time.Second)
	defer cancel()
	script := host.Header("unlisten", [2]string{"unit", unit}) + unlistenScript
	res, err := h.Run(ctx, host.Script{Text: script}.Cmd())
	if err == nil && strings.TrimSpace(string(res.Stdout)) != "active" {
		err = ErrEnded
	}
	return err
}

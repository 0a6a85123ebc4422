package probe

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Connections is the outcome of TCP connections that a BIG-IP opened to one address.
type Connections struct {
	To            netip.AddrPort
	Tried, Failed int
	Err           error // why none could be tried
}

//go:embed connect.sh
var connectScript host.Code

// Connect opens and closes TCP connections from a BIG-IP to an address, in one command of at most 5 seconds. It
// returns an error if it could not try, as without bash.
func Connect(ctx context.Context, h host.Reader, to netip.AddrPort) (Connections, error) {
	header := host.Header("connect", [][2]string{{"address", to.Addr().String()}, {"port", strconv.Itoa(int(to.Port()))}}...)
	script := host.Script{Text: header + connectScript}
	return host.Query(ctx, h, "connect to "+to.String(), script.Cmd(), func(res host.Result) (Connections, error) {
		c := Connections{To: to}
		for code := range strings.FieldsSeq(string(res.Stdout)) {
			switch c.Tried++; code {
			case "0":
			case "1", "124": // of bash, and of timeout
				c.Failed++
			default:
				return Connections{}, fmt.Errorf("exit code %s", code)
			}
		}
		return c, res.Err()
	})
}

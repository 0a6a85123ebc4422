package facts

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Connections is the outcome of TCP connections that a BIG-IP opened to one address.
type Connections struct {
	To            netip.AddrPort
	Tried, Failed int
	Err           error // why none could be tried
}

// connect opens 16 connections at once, which the BIG-IP spreads over its next hops, and prints an exit code for each.
// It uses bash, as a BIG-IP's sshd may forbid forwarding. If one fails, only a second round counts: a pod may just
// have ended.
const connect = `round() {
for _ in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16; do
{ timeout 2 bash -c ': <"/dev/tcp/$0/$1"' %s %d >/dev/null 2>&1; echo $?; } &
done </dev/null
wait
}
set +e
codes=$(round)
case $codes in *[1-9]*) sleep 1; codes=$(round) ;; esac
echo "$codes"
`

// Connect opens and closes TCP connections from a BIG-IP to an address, in one command of at most 5 seconds. It
// returns an error if it could not try, as without bash.
func Connect(ctx context.Context, h host.Reader, to netip.AddrPort) (Connections, error) {
	script := host.Script{Text: host.Header("connect") + fmt.Sprintf(connect, to.Addr(), to.Port())}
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

package health

import (
	"context"
	"crypto/tls"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// Verdict is what came of asking a unit.
type Verdict int

// The verdicts.
const (
	Well      Verdict = iota
	Silent            // it does not reply
	Unhealthy         // it replies that it is not healthy
	Unknown           // the question failed on its way
	Unasked           // a setting of sshd or of the inventory rules the question out
)

// Answer is a verdict with its reason. For Silent and Unhealthy, Text follows the unit's name: "does not answer …".
type Answer struct {
	Verdict Verdict
	Text    string
}

// Host runs commands on a host, and opens connections from it.
type Host interface {
	host.Reader
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

const (
	// limit is how long a unit has to reply that it is well. It covers a busy host, and a restart by systemd.
	limit = 10 * time.Second
	pause = 500 * time.Millisecond
	// sshdLimit is how long sshd has to show that it works.
	sshdLimit = 3 * time.Second
)

// Ask asks some of the Units of h, all at once. It returns the answers that are not Well, by unit; those take 10 seconds.
func Ask(ctx context.Context, on Host, c *inventory.Cluster, h inventory.Host, units []string) map[string]Answer {
	answers := map[string]Answer{}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, unit := range units {
		asked.Go(func() {
			if a := ask(ctx, on, unit, page(c, h, unit)); a.Verdict != Well {
				mu.Lock()
				defer mu.Unlock()
				answers[unit] = a
			}
		})
	}
	asked.Wait()
	return answers
}

func ask(ctx context.Context, on Host, unit, url string) Answer {
	if unit == manifests.ContainerdUnit {
		return askContainerd(ctx, on, "/opt/drover/containerd/current/bin/ctr", limit)
	}
	if url == "" {
		return Answer{Unasked, "the inventory leaves no health port to ask"}
	}
	limited, cancel := wait.WithTimeout(ctx, limit)
	defer cancel()
	proxy := unit == manifests.HAProxyUnit
	a := get(limited, on, url, proxy)
	for (a.Verdict == Silent || a.Verdict == Unhealthy) && wait.Sleep(limited, pause) == nil {
		if next := get(limited, on, url, proxy); limited.Err() == nil { // one that the limit cut short tells nothing
			a = next
		}
	}
	if a.Verdict == Silent {
		if err := forwards(ctx, on); err != nil {
			return Answer{Unknown, err.Error()}
		}
	}
	return a
}

// get requests a page once. A proxy is well if it passes any reply on, or ends the connection for lack of a server.
func get(ctx context.Context, on Host, url string, proxy bool) Answer {
	if proxy { // the server that it chose may hang, so leave time for another
		var cancel context.CancelFunc
		ctx, cancel = wait.WithTimeout(ctx, limit/2)
		defer cancel()
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return Answer{Unknown, err.Error()}
	}
	var connected atomic.Bool
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := on.DialContext(ctx, network, addr)
			connected.Store(err == nil)
			return conn, err
		},
		// The scheduler's certificate is self-signed. The request has no credentials, and travels inside SSH.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // see above
	}
	defer transport.CloseIdleConnections() // also ends a handshake that hangs
	reply, err := transport.RoundTrip(request)
	if err == nil {
		defer reply.Body.Close()
	}
	var refused *host.TunnelError
	switch {
	case errors.As(err, &refused) && refused.Forbidden:
		return Answer{Unasked, "sshd forbids forwarding to the health ports (AllowTcpForwarding, PermitOpen)"}
	case host.Lost(err):
		return Answer{Unknown, err.Error()}
	case proxy && connected.Load() && ctx.Err() == nil:
		return Answer{}
	case err != nil:
		return Answer{Silent, "does not answer on " + request.URL.Host}
	case reply.StatusCode < http.StatusInternalServerError: // also one that wants a login, or is too old for this page
		return Answer{}
	}
	body, _ := io.ReadAll(io.LimitReader(reply.Body, 64<<10)) // it only adds detail
	return Answer{Unhealthy, "says that it is not healthy: " + reasons(string(body))}
}

// reasons returns the failed checks of a page with lines such as "[-]etcd failed: reason withheld", or else its start.
func reasons(page string) string {
	var failed []string
	for line := range strings.Lines(page) {
		if check, ok := strings.CutPrefix(strings.TrimSpace(line), "[-]"); ok {
			failed = append(failed, strings.TrimSuffix(check, ": reason withheld"))
		}
	}
	if len(failed) > 0 {
		page = listing.Short(failed, 3)
	}
	return listing.Cut(strings.Join(strings.Fields(page), " "), 200)
}

// forwards returns nil if the host's sshd works. One that hangs would make all units seem silent.
func forwards(ctx context.Context, on Host) error {
	ctx, cancel := wait.WithTimeout(ctx, sshdLimit)
	defer cancel()
	conn, err := on.DialContext(ctx, "tcp", loopback+":1") // a closed port, which it refuses at once
	if err == nil {
		return conn.Close()
	}
	if errors.As(err, new(*host.TunnelError)) {
		return nil
	}
	return err
}

//go:embed containerd.sh
var containerdScript host.Code

// askContainerd asks with the program ctr, for up to limit.
func askContainerd(ctx context.Context, on host.Reader, ctr string, limit time.Duration) Answer {
	text := host.Header("containerd", [][2]string{{"ctr", ctr}, {"seconds", fmt.Sprint(wait.Stretch(ctx, limit).Seconds())}, {"socket", manifests.ContainerdSocket}}...) + containerdScript
	a, err := host.Query(ctx, on, "ask containerd", host.Script{Text: text, Limit: 2 * limit}.Cmd(), func(res host.Result) (Answer, error) {
		if res.Exit == 124 {
			return Answer{Silent, "does not answer on " + manifests.ContainerdSocket}, nil
		}
		return pluginTrouble(string(res.Stdout)), res.Err()
	})
	if err != nil {
		return Answer{Unknown, err.Error()}
	}
	return a
}

// DamagedDatabase begins the Text of a containerd that cannot open its database, as after a crash of the machine.
const DamagedDatabase = "its database is damaged"

// pluginTrouble judges the first plugin that containerdScript reports as not loaded. Only bbolt's own words prove
// damage: a full or read-only disk has others.
func pluginTrouble(out string) Answer {
	_, line, found := strings.Cut(out, "@@drover@@ ")
	line, _, _ = strings.Cut(line, "\n")
	switch id, why, _ := strings.Cut(line, " "); {
	case !found:
		return Answer{}
	case id == "bolt" && slices.ContainsFunc([]string{"invalid database", "checksum error", "file size too small"}, func(words string) bool { return strings.Contains(why, words) }):
		return Answer{Unhealthy, DamagedDatabase + ": " + why}
	default:
		return Answer{Unhealthy, "the kubelet cannot use it, because its plugin " + id + " did not load: " + listing.Cut(why, 200)}
	}
}

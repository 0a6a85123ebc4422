package bigip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// This file has the commands that drover-lab sends to the background process: one for each connection to a Unix
// socket in the lab's directory.

// Verb is what a Command does.
type Verb string

// The verbs. All but the first two need Command.Unit.
const (
	Prepare      Verb = "prepare" // serve all routers of the lab, with Command.Accounts
	Follow       Verb = "follow"  // look now which routers are on
	Show         Verb = "show"    // fills Reply.Status
	Config       Verb = "config"  // fills Reply.Text with a line for each object
	Writes       Verb = "writes"  // fills Reply.Text with a line for each write
	API          Verb = "api"     // keep the API in Command.Phase
	Restart      Verb = "restart" // restart the daemons of the API, which takes Command.Duration
	Slow         Verb = "slow"    // each write takes Command.Duration
	ByPath       Verb = "by-path" // take "fullPath" for the name of a virtual server's profile
	ByName       Verb = "by-name" // no longer
	ExpireTokens Verb = "expire-tokens"
	Failover     Verb = "failover" // the active unit of a pair becomes the standby
)

// Command is a request to the background process.
type Command struct {
	Verb     Verb
	Unit     string // the name of a router
	Accounts []Account
	Phase    bigiptest.Phase
	Duration time.Duration
}

// Account is a partition, and a user with the role Manager in it.
type Account struct {
	Units                     []string // the name of one router, or of the two of a pair; the first begins as active
	Partition, User, Password string
	Networks                  []netip.Prefix // of its virtual addresses, which the gateway routes to the first unit
}

// Reply is the answer to a Command.
type Reply struct {
	Status Status
	Text   string
	Error  string // Send returns it as an error
}

// ErrNotRunning means that the background process could not be reached.
var ErrNotRunning = errors.New("the load balancing of the lab's BIG-IPs does not run: `drover-lab up` starts it")

// commandLimit is how long a command may take.
const commandLimit = time.Minute

// Send has the background process of a lab carry out a command.
func Send(ctx context.Context, dir state.Dir, c Command) (Reply, error) {
	var conn net.Conn
	err := withSocket(dir, func(path string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", path)
		return err
	})
	if err != nil {
		return Reply{}, fmt.Errorf("%w (%w)", ErrNotRunning, err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() })
	var r Reply
	if err = json.NewEncoder(conn).Encode(c); err == nil {
		err = json.NewDecoder(conn).Decode(&r)
	}
	if err != nil {
		return r, fmt.Errorf("no answer to %s: %w", c.Verb, errors.Join(ctx.Err(), err))
	}
	if r.Error != "" {
		return r, errors.New(r.Error)
	}
	return r, nil
}

// withSocket calls f with a path of the socket that is short enough for any state directory: the limit is 107 bytes.
func withSocket(dir state.Dir, f func(path string) error) error {
	d, err := os.Open(dir.Path("bigip"))
	if err != nil {
		return err
	}
	defer d.Close()
	return f(fmt.Sprintf("/proc/self/fd/%d/control", d.Fd()))
}

// listenControl creates the socket, which only root can use.
func listenControl(dir state.Dir) (l *net.UnixListener, err error) {
	if err := os.Chmod(dir.Path("bigip"), 0o700); err != nil {
		return nil, err
	}
	err = withSocket(dir, func(path string) error {
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if l, err = net.ListenUnix("unix", &net.UnixAddr{Name: path}); err == nil {
			l.SetUnlinkOnClose(false) // the path is valid only here
		}
		return err
	})
	return l, err
}

// answer carries out the command of one connection.
func answer(conn net.Conn, do func(Command) (Reply, error)) {
	defer conn.Close()
	var c Command
	if json.NewDecoder(conn).Decode(&c) != nil {
		return
	}
	r, err := do(c)
	if err != nil {
		r.Error = err.Error()
	}
	_ = json.NewEncoder(conn).Encode(r) // the sender reports a missing answer
}

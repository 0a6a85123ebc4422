package fanout

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/listener"
	"github.com/droverctl/drover/provision/internal/wait"
)

var (
	//go:embed connection.sh
	connectionScript host.Code
	//go:embed serve.sh
	serveScript host.Code
	//go:embed end.sh
	endScript host.Code
)

// Script defines two shell functions for an installation script that has the Variables of a Source with Copies.
// find_sshd must run first. offer starts the HTTP server for the copies.
func Script() host.Code { return connectionScript + listener.SocketsScript() + serveScript }

// UnitPrefix starts the names of the transient systemd units that serve a host's copies of downloaded releases to
// other hosts.
const UnitPrefix = "drover-fan-out-"

// Exit codes of an installation script when the fault lies with the host that served the copy.
const (
	ExitCorrupt = 65 // the copy has a wrong digest
	ExitNoCopy  = 69 // the copy could not be downloaded
)

// serving is printed by the script of a host that now serves its copies.
const serving = "drover-serves"

const (
	// maxLifetime is the time limit of a unit that serves copies. It is longer than any distribution.
	maxLifetime = time.Hour
	// maxLifetimeAlone is the limit if the unit cannot end with drover's connection, because the sshd
	// process was not found.
	maxLifetimeAlone = 15 * time.Minute
	endLimit         = 15 * time.Second // timeout of the command that stops a host from serving
	// stopInParallel is how many hosts are stopped in parallel.
	stopInParallel = 128
)

// Source says from where a host downloads a release and whether it then serves a copy.
type Source struct {
	// URL locates a copy on another host. If it is empty, the file comes from the origin: the mirror or drover.
	URL  string
	From string // the name of that host
	// Copies is the directory in which the host stores the verified file (or a link to it) under its digest, in
	// order to serve it. It is empty if the host is not to serve a copy.
	Copies string

	server [][2]string // the variables of serve.sh
}

// Variables returns the source for the header of an installation script.
func (s Source) Variables() [][2]string {
	return append([][2]string{
		{"peer_url", s.URL}, {"peer", s.From}, {"copies", s.Copies},
		{"exit_corrupt", strconv.Itoa(ExitCorrupt)}, {"exit_no_copy", strconv.Itoa(ExitNoCopy)},
	}, s.server...)
}

// Config is the input of a distribution.
type Config struct {
	Dir       string                // directory for copies, on the same disk as the releases
	Port      uint16                // on which hosts serve copies
	Addresses map[string]netip.Addr // of the hosts, as they reach each other
	// Wanted is the number of hosts that need each release, by digest.
	Wanted map[string]int
	// Warn receives warnings about a host.
	Warn func(host, text string)
}

// Peers distributes release files by letting hosts download them from each other over HTTP.
type Peers struct {
	conf  Config
	swarm *Swarm // decides which host downloads from which
	// nonce is part of every URL, so that only selected hosts can download copies.
	nonce string
	allow string // the hosts' addresses, as networks: no others may connect

	mu          sync.Mutex
	mayServe    map[string]host.Writer // hosts that may have copies
	cannotServe map[string]bool        // hosts that cannot serve
}

// New starts a distribution. The caller must call End.
func New(c Config) *Peers {
	nonce := make([]byte, 16)
	rand.Read(nonce)
	p := &Peers{conf: c, swarm: NewSwarm(c.Wanted), nonce: hex.EncodeToString(nonce), allow: networks(c.Addresses),
		mayServe: map[string]host.Writer{}, cannotServe: map[string]bool{}}
	p.swarm.Excluded = func(name string, why error) {
		c.Warn(name, fmt.Sprintf("%s no longer shares downloads: %v", name, why))
	}
	return p
}

// networks returns the fewest networks that hold exactly these addresses, separated by spaces.
func networks(addresses map[string]netip.Addr) string {
	var all []netip.Prefix
	for _, a := range slices.Compact(slices.SortedFunc(maps.Values(addresses), netip.Addr.Compare)) {
		next := netip.PrefixFrom(a, a.BitLen())
		for len(all) > 0 { // join two halves
			last, whole := all[len(all)-1], netip.PrefixFrom(next.Addr(), next.Bits()-1).Masked()
			if last.Bits() != next.Bits() || last.Addr() != whole.Addr() {
				break
			}
			all, next = all[:len(all)-1], whole
		}
		all = append(all, next)
	}
	return strings.Trim(fmt.Sprint(all), "[]")
}

// Get installs a release on a host, from another host or the origin. install runs the installation
// script. After the last wanted installation, all hosts stop serving.
func (p *Peers) Get(ctx context.Context, h host.Writer, sha256 string, install func(context.Context, Source) (host.Result, error)) error {
	err := p.swarm.Get(ctx, h.Name(), sha256, func(ctx context.Context, g Grant) (bool, error) {
		way := p.source(h, sha256, g)
		res, err := install(ctx, way)
		if err != nil {
			return false, senderFault(g, err)
		}
		holds := strings.Contains(string(res.Stdout), serving)
		if way.Copies != "" && !holds {
			p.markCannotServe(h.Name(), strings.TrimSpace(string(res.Stderr)))
		}
		return holds, nil
	})
	if p.swarm.Done() {
		err = errors.Join(err, p.End(ctx))
	}
	return err
}

// markCannotServe records that a host cannot serve copies, and warns once.
func (p *Peers) markCannotServe(name, why string) {
	p.mu.Lock()
	known := p.cannotServe[name]
	p.cannotServe[name] = true
	p.mu.Unlock()
	if !known {
		p.conf.Warn(name, fmt.Sprintf("%s cannot share downloads: %s", name, why))
	}
}

// source converts g, the Swarm's choice of a download source, into the input of an installation script.
func (p *Peers) source(h host.Writer, sha256 string, g Grant) Source {
	w := Source{From: g.From}
	if g.From != Origin {
		w.URL = fmt.Sprintf("http://%s/%s/%s", p.at(g.From), p.nonce, sha256)
	}
	p.mu.Lock()
	keeps := g.Keep && !p.cannotServe[h.Name()]
	if keeps {
		p.mayServe[h.Name()] = h
	}
	p.mu.Unlock()
	if !keeps {
		return w
	}
	w.Copies = p.copies()
	at := p.at(h.Name())
	w.server = [][2]string{
		{"prefix", UnitPrefix}, {"unit", p.unit()}, {"nonce", p.nonce}, {"at", at.String()}, {"socket", listener.ProcAddress(at)},
		{"allow", p.allow}, {"seconds", fmt.Sprint(maxLifetime.Seconds())}, {"alone", fmt.Sprint(maxLifetimeAlone.Seconds())},
	}
	return w
}

func (p *Peers) at(name string) netip.AddrPort {
	return netip.AddrPortFrom(p.conf.Addresses[name], p.conf.Port)
}

func (p *Peers) unit() string   { return UnitPrefix + p.nonce[:8] }
func (p *Peers) copies() string { return p.conf.Dir + "/" + p.nonce }

// senderFault returns a *Fault if the serving host caused the failure.
func senderFault(g Grant, err error) error {
	var exit *host.ExitError
	if g.From == Origin || !errors.As(err, &exit) || exit.Exit != ExitCorrupt && exit.Exit != ExitNoCopy {
		return err
	}
	return &Fault{Corrupt: exit.Exit == ExitCorrupt, Err: fmt.Errorf("%s: %s", exit.Host, strings.TrimSpace(exit.Stderr))}
}

// End stops all hosts from serving and deletes their copies, even if ctx has ended. It may be
// called more than once.
func (p *Peers) End(ctx context.Context) error {
	p.mu.Lock()
	keepers := p.mayServe
	p.mayServe = map[string]host.Writer{}
	p.mu.Unlock()
	ctx, cancel := wait.WithTimeout(context.WithoutCancel(ctx), 2*endLimit)
	defer cancel()
	script := host.Whole(host.Header("fan-out end", [][2]string{{"unit", p.unit()}, {"copies", p.copies()}, {"dir", p.conf.Dir}}...) + endScript)
	var g errgroup.Group
	g.SetLimit(stopInParallel)
	for name, h := range keepers {
		g.Go(func() error {
			// If the host cannot be reached, the unit ends with the connection.
			if _, err := h.Run(ctx, host.Script{Text: script, Limit: endLimit}.Cmd()); err != nil {
				p.conf.Warn(name, fmt.Sprintf("%s may continue to serve copies for some time: %v", name, err))
			}
			return nil
		})
	}
	return g.Wait()
}

package fleettest

import (
	"fmt"
	"net/url"
	"path"
	"sync"
	"sync/atomic"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// copies simulates a host's part in fan-out, where hosts download release files from each other. It tracks the
// files that the host serves, by URL path: "/NONCE/DIGEST". The nonce is a token that keeps other clients from
// downloading the files.
type copies struct {
	// corrupt means that the served copies have wrong digests.
	corrupt atomic.Bool
	served  atomic.Int64 // number of downloads served

	mu   sync.Mutex
	have map[string]bool // the URL paths of the files on offer
}

// CorruptCopies makes the host serve corrupt copies from now on.
func (c *copies) CorruptCopies() { c.corrupt.Store(true) }

// CopiesServed returns how many downloads the host has served, corrupt or not.
func (c *copies) CopiesServed() int64 { return c.served.Load() }

// CopiesKept returns how many releases the host offers.
func (c *copies) CopiesKept() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.have)
}

func (c *copies) keep(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.have == nil {
		c.have = map[string]bool{}
	}
	c.have[name] = true
}

func (c *copies) has(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.have[name]
}

// end simulates the script that ends fan-out: the host discards its copies.
func (c *copies) end(*hosttest.State, hosttest.Call) host.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.have = nil
	return host.Result{}
}

// install simulates the script that installs a release file and then offers it to other hosts. The file comes from
// another host, from drover's upload (the file .sent), or else from the mirror.
func (h *Host) install(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	dir, sum := v["dir"], v["wanted"]
	if v["peer_url"] != "" {
		from, err := url.Parse(v["peer_url"])
		if err != nil {
			return notSimulated(c)
		}
		delete(s.Files, path.Join(dir, ".sent"))
		if res := h.fleet.downloadFromPeer(from, sum); res.Exit != 0 {
			return res
		}
	} else if v["sent"] != "" {
		sent := path.Join(dir, ".sent")
		f, there := s.Files[sent]
		if !there || digest(f.Content) != sum {
			return host.Result{Exit: 1, Stderr: fmt.Appendf(nil, "mv: cannot stat '%s'", sent)}
		}
		delete(s.Files, sent)
	}
	res := artifact(s, v)
	if res.Exit == 0 && v["copies"] != "" {
		h.copies.keep("/" + v["nonce"] + "/" + sum)
		res.Stdout = []byte("drover-serves\n")
	}
	return res
}

// downloadFromPeer simulates the download of a release from another host.
func (f *Fleet) downloadFromPeer(from *url.URL, sum string) host.Result {
	for _, h := range f.Hosts {
		if h.Address != from.Hostname() || !h.copies.has(from.Path) || path.Base(from.Path) != sum {
			continue
		}
		h.copies.served.Add(1)
		if h.copies.corrupt.Load() {
			return host.Result{Exit: 65, Stderr: fmt.Appendf(nil, "the copy of this file on %s has digest sha256:another", h.Name)}
		}
		return host.Result{}
	}
	return host.Result{Exit: 69, Stderr: fmt.Appendf(nil, "curl: (22) The requested URL returned error: 404: %s", from)}
}

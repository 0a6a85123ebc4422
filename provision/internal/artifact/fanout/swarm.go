package fanout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Origin is the value of Grant.From for a download from the original source (the mirror, or the machine that
// runs drover) rather than from another host.
const Origin = ""

const (
	// perHost is how many downloads a host serves at once. With two, a round takes longer, but
	// then twice as many hosts can serve.
	perHost = 2
	// perOrigin is the same for the origin. With two, a finished release can spread while the next
	// one downloads, and a single connection may not use the full bandwidth.
	perOrigin = 2
	// maxFailedSources is how many peers a host tries before it falls back to the origin.
	maxFailedSources = 3
	// maxFaults is the number of failed transfers after which a host that has never served one successfully is
	// no longer used as a source. A corrupt copy excludes a host immediately.
	maxFaults = 2
)

// Fault is a failure of the host that serves a copy, not of the one that downloads it.
type Fault struct {
	// Corrupt means that the copy has a wrong digest.
	Corrupt bool
	Err     error
}

func (f *Fault) Error() string { return f.Err.Error() }
func (f *Fault) Unwrap() error { return f.Err }

// Grant tells a host from where to download a release.
type Grant struct {
	From string // the name of a host, or Origin
	// Keep means that the downloading host should then serve the release, because other hosts still need it.
	Keep bool
}

// Swarm decides from where each host downloads a release (a file such as the kubelet binary): from another host
// that has it, called a holder, or from the origin. Releases are identified by digest.
type Swarm struct {
	// Excluded is called when a host is no longer used as a source, with the reason. It may be nil.
	Excluded func(host string, why error)

	mu              sync.Mutex
	releases        map[string]*releaseState
	uploads         map[string]int  // running downloads, by serving host
	originDownloads map[string]int  // running downloads from the origin, by downloading host
	served          map[string]bool // hosts that have served a download
	faults          map[string]int  // failed downloads, by serving host
	excluded        map[string]bool // hosts that are no longer used as a source
}

// releaseState is the distribution of one release.
type releaseState struct {
	holders     []string      // hosts that have it, oldest first
	waiting     []*downloader // in order of arrival, except that retries go to the front
	downloading int           // running downloads, each of which may add a holder
	wanted      int           // hosts that neither have it nor are downloading it
}

// downloader is a host that waits for a release.
type downloader struct {
	host  string
	tried map[string]bool // holders from which its download has failed
	grant chan Grant      // receives the assigned source
}

// NewSwarm returns a swarm. wanted is the number of hosts that need each release.
func NewSwarm(wanted map[string]int) *Swarm {
	s := &Swarm{
		releases: map[string]*releaseState{}, uploads: map[string]int{}, originDownloads: map[string]int{},
		served: map[string]bool{}, faults: map[string]int{}, excluded: map[string]bool{},
	}
	for release, n := range wanted {
		s.releases[release] = &releaseState{wanted: n}
	}
	return s
}

// Get lets a host download a release. If a serving host fails, it tries others and finally the
// origin. fetch downloads the release and reports whether the host serves it now.
func (s *Swarm) Get(ctx context.Context, host, release string, fetch func(context.Context, Grant) (holds bool, err error)) error {
	tried := map[string]bool{}
	for {
		g, err := s.waitForSource(ctx, host, release, tried)
		if err != nil {
			return err
		}
		holds, err := fetch(ctx, g)
		s.finish(host, release, g, holds, err)
		if err == nil || g.From == Origin || !errors.As(err, new(*Fault)) {
			return err
		}
		tried[g.From] = true
	}
}

// Done reports whether all downloads are done.
func (s *Swarm) Done() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, it := range s.releases {
		if it.wanted > 0 || it.downloading > 0 {
			return false
		}
	}
	return true
}

// waitForSource waits for a source. It needs no time limit of its own, because running downloads have one.
func (s *Swarm) waitForSource(ctx context.Context, host, release string, tried map[string]bool) (Grant, error) {
	w := &downloader{host: host, tried: tried, grant: make(chan Grant, 1)}
	s.mu.Lock()
	it := s.releases[release]
	if it == nil { // a release that was not in wanted
		it = &releaseState{}
		s.releases[release] = it
	}
	it.wanted = max(it.wanted, len(it.waiting)+1)
	if len(tried) > 0 { // it is a retry
		it.waiting = slices.Insert(it.waiting, 0, w)
	} else {
		it.waiting = append(it.waiting, w)
	}
	s.findHolder(it, w)
	s.assignOrigin()
	s.mu.Unlock()
	select {
	case g := <-w.grant:
		return g, nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	i := slices.Index(it.waiting, w)
	if i >= 0 {
		it.waiting = slices.Delete(it.waiting, i, i+1)
		it.wanted--
	}
	s.mu.Unlock()
	err := fmt.Errorf("%s: waiting for a host that has %s: %w", host, release, context.Cause(ctx))
	if i < 0 { // it got a source at the same moment
		s.finish(host, release, <-w.grant, false, err)
	}
	return Grant{}, err
}

// finish records the end of a download and assigns the freed sources.
func (s *Swarm) finish(host, release string, g Grant, holds bool, err error) {
	s.mu.Lock()
	it := s.releases[release]
	it.downloading--
	s.uploads[g.From]--
	var left error // why the serving host is excluded now, if it is
	var fault *Fault
	switch {
	case g.From == Origin:
		s.originDownloads[host]--
	case err == nil:
		s.served[g.From] = true
	case errors.As(err, &fault):
		it.wanted++ // it must be downloaded again
		s.faults[g.From]++
		if !s.excluded[g.From] && (fault.Corrupt || s.faults[g.From] >= maxFaults && !s.served[g.From]) {
			s.excluded[g.From], left = true, err
		}
	}
	if err == nil && holds {
		it.holders = append(it.holders, host)
		s.assignHolder(host)
	}
	if g.From != Origin {
		s.assignHolder(g.From)
	}
	s.assignOrigin()
	s.mu.Unlock()
	if left != nil && s.Excluded != nil {
		s.Excluded(g.From, left)
	}
}

// canServe reports whether a holder may serve a downloader, now or later.
func (s *Swarm) canServe(holder string, w *downloader) bool {
	return holder != w.host && !s.excluded[holder] && !w.tried[holder]
}

// findHolder assigns a free holder to a new downloader. Hosts that got the release last are the most
// likely to be free.
func (s *Swarm) findHolder(it *releaseState, w *downloader) {
	for _, h := range slices.Backward(it.holders) {
		if s.uploads[h] < perHost && s.canServe(h, w) {
			s.assign(it, w, h)
			return
		}
	}
}

// assignHolder assigns a holder's free capacity to waiting hosts, starting with the release that most
// hosts wait for.
func (s *Swarm) assignHolder(holder string) {
	for s.uploads[holder] < perHost {
		var most *releaseState
		var first *downloader
		for _, it := range s.releases {
			if most != nil && len(it.waiting) <= len(most.waiting) || !slices.Contains(it.holders, holder) {
				continue
			}
			if i := slices.IndexFunc(it.waiting, func(w *downloader) bool { return s.canServe(holder, w) }); i >= 0 {
				most, first = it, it.waiting[i]
			}
		}
		if most == nil {
			return
		}
		s.assign(most, first, holder)
	}
}

// assignOrigin assigns the origin's free capacity to hosts that no other host can serve.
func (s *Swarm) assignOrigin() {
	for _, it := range s.releases {
		for _, w := range slices.Clone(it.waiting) {
			if s.uploads[Origin] >= perOrigin {
				return
			}
			if it.downloading > 0 && len(w.tried) == 0 {
				break // retries are at the front, so all remaining hosts can wait for the running download
			}
			if s.needsOrigin(it, w) {
				s.assign(it, w, Origin)
			}
		}
	}
}

// needsOrigin reports whether a release must come from the origin: no holder can serve it, and no
// other download of it is running. A host that already downloads from the origin lets others go
// first, so that more hosts can serve soon.
func (s *Swarm) needsOrigin(it *releaseState, w *downloader) bool {
	if len(w.tried) >= maxFailedSources {
		return true
	}
	if it.downloading > 0 || s.originDownloads[w.host] > 0 && len(it.waiting) > 1 {
		return false
	}
	return !slices.ContainsFunc(it.holders, func(h string) bool { return s.canServe(h, w) })
}

// assign starts the download of a waiting host from the given source.
func (s *Swarm) assign(it *releaseState, w *downloader, from string) {
	it.waiting = slices.DeleteFunc(it.waiting, func(o *downloader) bool { return o == w })
	it.downloading++
	it.wanted--
	s.uploads[from]++
	if from == Origin {
		s.originDownloads[w.host]++
	}
	w.grant <- Grant{From: from, Keep: it.wanted > 0}
}

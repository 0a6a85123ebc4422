package probe

import (
	"strings"
	"sync"
	"time"
)

// interner keeps one copy of each string. The hosts of a cluster report mostly the same paths, digests and
// certificates, and a substring would keep a host's whole output in memory. The zero value is ready to use.
type interner struct {
	mu   sync.Mutex
	seen map[string]string
}

// intern returns the shared copy of s.
func (i *interner) intern(s string) string {
	i.mu.Lock()
	defer i.mu.Unlock()
	shared, ok := i.seen[s]
	if !ok {
		if i.seen == nil {
			i.seen = map[string]string{}
		}
		shared = strings.Clone(s)
		i.seen[shared] = shared
	}
	return shared
}

// internBytes is like intern, but allocates only for a text that is new.
func (i *interner) internBytes(text []byte) string {
	i.mu.Lock()
	shared, ok := i.seen[string(text)]
	i.mu.Unlock()
	if ok {
		return shared
	}
	return i.intern(string(text))
}

// parser fills a Snapshot from the output of a host's probe script. It interns or copies all strings, so that the
// output can be garbage-collected.
type parser struct {
	Snapshot
	*interner
	sent time.Time // when the probe was sent
}

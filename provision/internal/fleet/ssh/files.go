package ssh

import (
	"os"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
)

// Files caches local SSH files (ssh_config, known_hosts and identity files), so that each is read once for all connections. The
// zero value is ready to use. A nil *Files caches nothing.
type Files struct {
	mu      sync.Mutex
	texts   map[string]text
	configs map[string]configText
	globs   map[string]globbed
	known   map[string]known
	signers map[string]signer
}

// text is the cached result of reading a file.
type text struct {
	content []byte
	err     error
}

// configText is a parsed ssh_config file.
type configText struct {
	lines []configWords
	err   error // the read error
}

// globbed is the result of expanding a pattern.
type globbed struct {
	names []string
	err   error
}

// known is the cached result of parsing a list of known_hosts files.
type known struct {
	keys *knownKeys
	err  error
}

// signer is the cached result of parsing a private key.
type signer struct {
	ssh.Signer
	err error
}

// read reads a file.
func (f *Files) read(name string) ([]byte, error) {
	if f == nil {
		return os.ReadFile(name)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	t := cached(&f.texts, name, func() (t text) {
		t.content, t.err = os.ReadFile(name)
		return t
	})
	return t.content, t.err
}

// config reads an ssh_config file.
func (f *Files) config(name string) ([]configWords, error) {
	if f == nil {
		return readConfigText(name)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	t := cached(&f.configs, name, func() (t configText) {
		t.lines, t.err = readConfigText(name)
		return t
	})
	return t.lines, t.err
}

// glob returns the files that match a pattern.
func (f *Files) glob(pattern string) ([]string, error) {
	if f == nil {
		return filepath.Glob(pattern)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	g := cached(&f.globs, pattern, func() (g globbed) {
		g.names, g.err = filepath.Glob(pattern)
		return g
	})
	return g.names, g.err
}

// knownHosts reads known_hosts files; those that do not exist are empty.
func (f *Files) knownHosts(names []string) (*knownKeys, error) {
	if f == nil {
		return readKnownHosts(names, os.ReadFile)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	k := cached(&f.known, strings.Join(names, "\x00"), func() (k known) {
		k.keys, k.err = readKnownHosts(names, os.ReadFile)
		return k
	})
	return k.keys, k.err
}

// parse reads a private key.
func (f *Files) parse(name string, content []byte) (ssh.Signer, error) {
	if f == nil {
		return ssh.ParsePrivateKey(content)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	s := cached(&f.signers, name, func() (s signer) {
		s.Signer, s.err = ssh.ParsePrivateKey(content)
		return s
	})
	return s.Signer, s.err
}

// cached returns the cached value for the key, computing it on first use.
func cached[T any](m *map[string]T, key string, fresh func() T) T {
	if v, ok := (*m)[key]; ok {
		return v
	}
	if *m == nil {
		*m = map[string]T{}
	}
	v := fresh()
	(*m)[key] = v
	return v
}

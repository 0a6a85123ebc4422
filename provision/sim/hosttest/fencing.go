package hosttest

import (
	"path"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// epoch is the fencing token of a command: a number that grows each time a drover run acquires the
// cluster-wide lock. A host records the highest one in dir and rejects lower ones, so that a run that has lost
// the lock cannot change the host.
type epoch struct {
	dir string
	n   uint64 // 0: the command is not fenced
}

// unguarded splits a command into its fencing token and the wrapped command. A fenced command has the form `env
// DROVER_EPOCH=DIR/N. sh -c SCRIPT drover-guard DIR N COMMAND...`. Any other is returned unchanged, with the zero
// epoch.
func unguarded(argv []string) (epoch, []string) {
	if len(argv) < 9 || argv[0] != "env" || argv[5] != "drover-guard" || argv[1] != "DROVER_EPOCH="+argv[6]+"/"+argv[7]+"." {
		return epoch{}, argv
	}
	n, err := strconv.ParseUint(argv[7], 10, 64)
	if err != nil {
		return epoch{}, argv
	}
	return epoch{argv[6], n}, argv[8:]
}

// admit simulates fencing: it rejects a command whose epoch is lower than the recorded one. Otherwise it records e,
// as an empty file in e.dir that is named after the number.
func (s *State) admit(e epoch) (_ host.Result, ok bool) {
	if e.n == 0 {
		return host.Result{}, true
	}
	own := path.Join(e.dir, strconv.FormatUint(e.n, 10))
	for _, name := range s.Below(e.dir) {
		n, err := strconv.ParseUint(path.Base(name), 10, 64)
		switch {
		case err != nil:
		case n > e.n:
			return fail(75, "drover-outrun: %d", n), false
		case n < e.n:
			delete(s.Files, name)
		}
	}
	if _, there := s.Files[own]; !there {
		if err := s.Put(own, "", 0o600, "root:root"); err != nil {
			return fail(74, "%v", err), false
		}
	}
	return host.Result{}, true
}

// Epoch returns the highest fencing token that the machine has recorded, or 0.
func (s *State) Epoch() (top uint64) {
	for _, name := range s.Below("/var/lib/drover/epoch") {
		n, _ := strconv.ParseUint(path.Base(name), 10, 64) // 0 is no epoch
		top = max(top, n)
	}
	return top
}

// OfLock reports whether a file belongs to drover's cluster-wide lock or run history. Such files differ
// between runs.
func OfLock(name string) bool {
	for _, dir := range []string{"lock", "epoch", "history"} {
		if dir = "/var/lib/drover/" + dir; name == dir || strings.HasPrefix(name, dir+"/") {
			return true
		}
	}
	return false
}

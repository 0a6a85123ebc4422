package manifests

import (
	"bytes"
	"net/netip"
	"strings"
)

// awaitAddress is the start of the [Service] section of each unit. "+" lifts the unit's sandbox, and $$ is systemd's
// escape for $. An ip that fails proves nothing, so the unit then starts.
const awaitAddress = `
[Service]
# A copy of this machine at another address must not act as this host. The wait has
# no limit: it fails every 30 s, so that the boot goes on, and Restart= begins it again.
ExecStartPre=+/bin/sh -c 'n=0; while a=$$(ip -o address show to ADDRESS) && [ -z "$$a" ]; do ` +
	`[ $$n != 0 ] || echo "waiting until this machine has the address ADDRESS"; n=$$((n + 1)); [ $$n -le 30 ] || exit 1; sleep 1; done'
`

// IsUnit reports whether the file is a systemd unit.
func (f File) IsUnit() bool { return strings.HasPrefix(f.Path, UnitDir+"/") }

// At returns the unit f for the host with an address: it starts only on a machine that has that address.
func (f File) At(address netip.Addr) File {
	f.Content = bytes.Replace(f.Content, []byte("\n[Service]\n"), []byte(strings.ReplaceAll(awaitAddress, "ADDRESS", address.String())), 1)
	return f
}

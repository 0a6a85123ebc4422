package diagnostics

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Limit is the timeout for collecting the diagnostics of one failure, such as a unit's journal or a pod's log.
const Limit = 10 * time.Second

// marker starts the lines that separate the sections in the output of the script.
const marker = "@@drover-evidence@@ "

// Unit returns diagnostics for a systemd unit that did not start: the last lines and the errors in its journal
// since the current start, and other processes that listen on its ports. It takes one SSH round trip.
func Unit(ctx context.Context, h host.Reader, unit string, ports ...uint16) string {
	text, _ := UnitAndCause(ctx, h, unit, ports...)
	return text
}

// UnitAndCause is Unit, and for etcd's unit also Etcd, from one reading.
func UnitAndCause(ctx context.Context, h host.Reader, unit string, ports ...uint16) (_ string, cause EtcdCause) {
	journal, listeners, err := readUnit(ctx, h, unit)
	if err != nil {
		return fmt.Sprintf("cannot read the journal of %s: %v", unit, err), ""
	}
	if unit == manifests.EtcdUnit {
		cause = etcdCause(lastStarts(journal, 2))
	}
	lines := summary(sinceStart(journal))
	out := portUsers(h.Name(), unit, ports, listeners)
	return strings.Join(append(out, fmt.Sprintf("the journal of %s on %s:\n%s", unit, h.Name(), strings.Join(lines, "\n"))), "\n"), cause
}

//go:embed unit.sh
var unitScript host.Code

// readUnit returns the section "journal" of unit.sh, and the host's listening sockets.
func readUnit(ctx context.Context, h host.Reader, unit string) (entries, sockets string, _ error) {
	ctx, cancel := wait.WithTimeout(ctx, Limit)
	defer cancel()
	script := host.Header("evidence", [][2]string{{"marker", marker}, {"unit", unit}, {"entries", strconv.Itoa(journalEntries)}}...) +
		hostfacts.ListenersScript() + unitScript
	res, err := h.Probe(ctx, host.Script{Text: script}.Cmd())
	var journal, listeners host.Section
	if err == nil {
		journal, err = res.Section(marker, "journal")
	}
	if err == nil {
		listeners, err = res.Section(marker, "listeners")
	}
	return strings.TrimSuffix(journal.Body, "\n"), listeners.Body, err // without the empty line before the next marker
}

// portUsers lists other processes that use the unit's ports.
func portUsers(name, unit string, ports []uint16, sockets string) []string {
	all, err := hostfacts.ParseListeners(sockets)
	if err != nil && len(ports) > 0 {
		return []string{fmt.Sprintf("cannot list the listeners on %s: %v", name, err)}
	}
	var out []string
	for _, l := range all {
		if slices.Contains(ports, l.Address.Port()) && l.Unit != unit {
			out = append(out, fmt.Sprintf("port %d on %s is in use by %s, at %s", l.Address.Port(), name, l.Holder(), l.Address))
		}
	}
	return out
}

package hostfacts

import (
	"context"
	_ "embed"
	"net/netip"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/machine/interference"
	"github.com/droverctl/drover/provision/internal/machine/listener"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/pki"
)

// This file builds and runs the survey: one read-only shell script that gathers general facts about a host.

//go:embed survey.sh
var script host.Code

//go:embed needs.sh
var needsScript host.Code

//go:embed listeners.sh
var listenersScript host.Code

// ListenersScript defines the shell function listeners, whose output ParseListeners
// reads.
func ListenersScript() host.Code { return listener.SocketsScript() + listenersScript }

// marker starts each section header in the script's output.
const marker = "@@drover-survey@@ "

// Scope lists what to check in addition to the standard facts.
type Scope struct {
	Commands   []string // programs to find
	Units      []string // systemd units to query
	Names      []string // DNS names to resolve
	Files      []string // files that must exist
	PodNetwork netip.Prefix
}

// Script returns the survey script for the scope.
func (s Scope) Script() host.Code { return s.script("") }

// script returns the survey script, which also runs nested unless that is empty.
func (s Scope) script(nested host.Code) host.Code {
	list := func(words []string) string { return strings.Join(words, " ") }
	return host.Header("survey", [][2]string{
		{"commands", list(s.Commands)}, {"units", list(s.Units)}, {"names", list(s.Names)}, {"files", list(s.Files)},
		{"base", list(ospackage.Base())}, {"modules", list(Modules())}, {"pods", s.PodNetwork.String()},
		{"authorities", list(authorities())}, {"marker", marker}, {"root", ""}, interference.Watched(), {"nested", string(nested)},
	}...) + host.RunNested() + ListenersScript() + interference.OursScript() + interference.DropInsScript() + interference.FirewallScript() +
		hostservices.Script() + needsScript + firewallScript + sudoScript + storageScript + systemScript + script
}

// authorities returns the paths of the cluster's CA certificates.
func authorities() []string {
	var paths []string
	for _, ca := range pki.CAs() {
		paths = append(paths, ca.Cert.Path)
	}
	return paths
}

// Probe gathers a host's facts. The host's clock is compared with now.
func Probe(ctx context.Context, h host.Reader, s Scope, now func() time.Time) (Facts, error) {
	f, _, err := ProbeWith(ctx, h, s, now, host.Script{})
	return f, err
}

// limit is the timeout of a survey.
const limit = time.Minute

// ProbeWith is like Probe, but runs another read-only script with the same command, unless that is empty. It
// returns the result of that script; an exit code other than 0 there does not fail the survey.
func ProbeWith(ctx context.Context, h host.Reader, s Scope, now func() time.Time, other host.Script) (Facts, host.Result, error) {
	both := host.Script{Text: s.script(other.Text), Limit: limit + other.Limit}
	var result host.Result
	sent := now()
	f, err := host.Query(ctx, h, "surveying the host", both.Cmd(), func(res host.Result) (Facts, error) {
		f, err := parse(res, sent, now())
		if err != nil || other.Text == "" {
			return f, err
		}
		nested, err := res.Section(marker, "nested")
		if err == nil {
			result, err = host.ParseNested(nested.Body)
		}
		return f, err
	})
	if err != nil {
		return Facts{}, host.Result{}, err
	}
	f.Host = h.Name()
	for _, c := range s.Commands { // record missing commands explicitly
		f.Commands[c] = f.Commands[c] || false
	}
	return f, result, nil
}

// clock estimates the clock offset as NTP does. begin and finish are the host's times, sent and received the local ones. The
// script's run time does not add to the error.
func clock(sent, begin, finish, received time.Time) Clock {
	most, least := begin.Sub(sent), finish.Sub(received)
	return Clock{Offset: (most + least) / 2, Error: (most - least).Abs() / 2}
}

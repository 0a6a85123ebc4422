package puppet

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

var (
	//go:embed state.sh
	stateScript host.Code
	//go:embed look.sh
	lookScript host.Code
)

// install is one way in which Puppet can be installed: the paths of its program, its settings and,
// by default, its state.
type install struct{ program, config, state string }

// installs lists the two known layouts: that of distribution packages, and that of Puppet's own packages and compatible
// ones.
var installs = [...]install{
	{"/usr/bin/puppet", "/etc/puppet/puppet.conf", "/var/cache/puppet/state"},
	{"/opt/puppetlabs/bin/puppet", "/etc/puppetlabs/puppet/puppet.conf", "/opt/puppetlabs/puppet/cache/state"},
}

// installOf returns the installation that a program belongs to.
func installOf(program string) install {
	for _, i := range installs {
		if i.program == program {
			return i
		}
	}
	return install{program: program}
}

// Scope returns what the initial scan of a host reads about Puppet: whether it is installed, and the file
// at NotePath, which records that drover may have disabled the agent.
func Scope() probe.Scope {
	paths := []string{NotePath}
	for _, i := range installs {
		paths = append(paths, i.program)
	}
	return probe.Scope{Paths: paths}
}

// Program returns the path of the host's Puppet, or "" if it is not installed.
func Program(snap probe.Snapshot) string {
	for _, i := range installs {
		if _, there := snap.Files[i.program]; there {
			return i.program
		}
	}
	return ""
}

// Agent is the Puppet agent of a host: its program, and its files as `puppet config print` lists
// them. If only Program is set, the files are not known yet.
type Agent struct {
	Program  string
	Certname string
	RunLock  string // exists while the agent is running
	Lock     string // exists while the agent is disabled
}

// known reports whether the paths of the agent's files are known.
func (a Agent) known() bool { return a.RunLock != "" && a.Lock != "" }

// State is the state of an agent.
type State struct {
	// PID is the process of the current agent run, or 0. The other fields tell it from another process with the same
	// PID: Started is its start time in ticks since boot, Boot the host's boot ID, and Space the PID namespace.
	PID                  int
	Started, Boot, Space string
	// Disabled means that the agent is disabled, as by `puppet agent --disable`. Reason is the message given then.
	Disabled bool
	Reason   string
}

// Running reports whether the agent is running.
func (s State) Running() bool { return s.PID != 0 }

// Status is the result of a query of an agent.
type Status struct {
	Agent
	State
	// Managed is what the agent manages on the host.
	Managed Managed
	// WithoutTimer means that drover disabled the agent, but could not start the systemd timer that re-enables the
	// agent if drover is killed.
	WithoutTimer bool
}

const (
	// marker starts the lines that separate the sections in the output of the scripts.
	marker = "@@drover-puppet@@ "
	// maxCatalog is the maximum size of a catalog, in bytes.
	maxCatalog = 64 << 20
	// queryLimit is the timeout of a script. It allows for the start of Ruby on a busy host.
	queryLimit = 2 * time.Minute
)

// Query reads the state of a host's agent. If managed is set, it also reads which resources the agent manages.
func Query(ctx context.Context, h host.Reader, a Agent, managed bool) (Status, error) {
	if managed {
		a = Agent{Program: a.Program} // the path of the catalog must be queried too
	}
	return host.Query(ctx, h, querying, a.script(managed).Cmd(), a.parse)
}

// ManagedScript returns the script with which Query reads the resources that an agent manages, for a caller that
// runs it as a part of another command. program is the path of the host's Puppet.
func ManagedScript(program string) host.Script { return Agent{Program: program}.script(true) }

// ParseManaged parses the result of ManagedScript on the named host.
func ParseManaged(name, program string, res host.Result) (Status, error) {
	return host.Parse(name, querying, res, Agent{Program: program}.parse)
}

// querying describes the query in errors.
const querying = "query Puppet's agent"

// script returns the script that prints the agent's state and, if managed is set, its resources.
func (a Agent) script(managed bool) host.Script {
	at := installOf(a.Program)
	header := host.Header("puppet look", [][2]string{
		{"marker", marker}, {"puppet", a.Program}, {"config", at.config}, {"state", at.state},
		{"lock", a.RunLock}, {"disabled", a.Lock}, {"managed", host.Flag(managed)}, {"most", strconv.Itoa(maxCatalog)},
	}...)
	return host.Script{Text: header + stateScript + lookScript, Limit: queryLimit}
}

// parse parses the output of the scripts.
func (a Agent) parse(res host.Result) (Status, error) {
	l := Status{Agent: a}
	agent, err := res.Section(marker, "agent")
	if err != nil {
		return l, err
	}
	for line := range strings.Lines(agent.Body) {
		word, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if err := l.line(word, rest); err != nil {
			return l, fmt.Errorf("%s: %w", word, err)
		}
	}
	if !l.known() {
		return l, errors.New("`puppet config print` does not name its files")
	}
	return l, nil
}

// line parses one line of the scripts' output; word is its first word.
func (l *Status) line(word, rest string) (err error) {
	switch word {
	case "setting":
		name, value, _ := strings.Cut(rest, " = ")
		switch name {
		case "certname":
			l.Certname = value
		case "agent_catalog_run_lockfile":
			l.RunLock = value
		case "agent_disabled_lockfile":
			l.Lock = value
		}
	case "boot":
		l.Boot = rest
	case "space":
		l.Space = rest
	case "running":
		pid, started, _ := strings.Cut(rest, " ")
		l.Started = started
		l.PID, err = strconv.Atoi(pid)
	case "disabled":
		l.Disabled, l.Reason = true, reason(rest)
	case "untimed":
		l.WithoutTimer = true
	case "catalog", "resources", "large":
		return l.Managed.line(word, rest)
	default:
		return fmt.Errorf("unknown line")
	}
	return err
}

// reason returns the reason in a lock file that disables an agent.
func reason(lock string) string {
	var content struct {
		Message string `json:"disabled_message"`
	}
	if err := json.Unmarshal([]byte(lock), &content); err != nil {
		return strings.TrimSpace(lock)
	}
	return content.Message
}

package fleettest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// The simulated Puppet agent consists of its lock files and its cached catalog. When drover disables the
// agent, it records that in the file puppetNote, and starts a systemd timer that re-enables the agent in case
// drover dies.
const (
	puppetProgram = "/usr/bin/puppet"
	puppetDir     = "/var/cache/puppet"
	puppetRuns    = puppetDir + "/state/agent_catalog_run.lock" // exists during an agent run
	puppetLock    = puppetDir + "/state/agent_disabled.lock"    // exists while the agent is disabled
	puppetNote    = membership + "/puppet.drover"
	puppetTimer   = "drover-puppet-" // prefix of the timer's name; the run ID follows
)

// puppetAgent simulates the Puppet agent of a host.
type puppetAgent struct{ host *Host }

// InstallPuppet installs an agent whose catalog contains these JSON resources.
func (a *puppetAgent) InstallPuppet(resources ...string) {
	a.edit(func(s *hosttest.State) error {
		if err := s.Put(puppetProgram, "#!ruby", 0o755, "root:root"); err != nil {
			return err
		}
		return s.Put(a.puppetCatalog(), `{"resources":[`+strings.Join(resources, ",")+`]}`, 0o640, "root:root")
	})
}

func (a *puppetAgent) puppetCatalog() string {
	return puppetDir + "/client_data/catalog/" + a.host.Name + ".example.net.json"
}

func (a *puppetAgent) edit(change func(*hosttest.State) error) {
	a.host.fleet.tb.Helper()
	var err error
	a.host.Machine.Edit(func(s *hosttest.State) { err = change(s) })
	if err != nil {
		a.host.fleet.tb.Fatal(err)
	}
}

// DisableAgent simulates `puppet agent --disable`. An existing reason is kept.
func (a *puppetAgent) DisableAgent(reason string) {
	a.edit(func(s *hosttest.State) error { return disableAgent(s, reason) })
}

// EnableAgent simulates `puppet agent --enable`.
func (a *puppetAgent) EnableAgent() {
	a.edit(func(s *hosttest.State) error { delete(s.Files, puppetLock); return nil })
}

func disableAgent(s *hosttest.State, reason string) error {
	if _, there := s.Files[puppetLock]; there {
		return nil
	}
	text, err := json.Marshal(map[string]string{"disabled_message": reason})
	if err != nil {
		return err
	}
	return s.Put(puppetLock, string(text), 0o644, "root:root")
}

// AgentDisabled returns why the agent is disabled, or "".
func (a *puppetAgent) AgentDisabled() string { return agentDisabled(a.host.Machine.State()) }

func agentDisabled(s hosttest.State) string {
	var content struct {
		Message string `json:"disabled_message"`
	}
	_ = json.Unmarshal([]byte(s.Files[puppetLock].Content), &content) // a missing file leaves the message empty
	return content.Message
}

// BeginAgent starts an agent run unless the agent is disabled.
func (a *puppetAgent) BeginAgent() (begun bool) {
	a.edit(func(s *hosttest.State) error {
		if _, disabled := s.Files[puppetLock]; disabled {
			return nil
		}
		begun = true
		return s.Put(puppetRuns, "4711", 0o644, "root:root")
	})
	return begun
}

// EndAgent ends the agent run.
func (a *puppetAgent) EndAgent() {
	a.edit(func(s *hosttest.State) error { delete(s.Files, puppetRuns); return nil })
}

// PuppetTimers returns the timers that would re-enable the agent.
func (a *puppetAgent) PuppetTimers() (names []string) {
	for name := range a.host.Machine.State().Units {
		if strings.HasPrefix(name, puppetTimer) {
			names = append(names, name)
		}
	}
	return names
}

// ofPuppet reports whether a file or unit belongs to Puppet, or to drover's handling of it.
func ofPuppet(name string) bool {
	return name == puppetProgram || name == puppetNote || strings.HasPrefix(name, puppetDir+"/") || strings.HasPrefix(name, puppetTimer)
}

// agentState prints the lines in which drover's scripts report whether the agent is running or disabled. The boot
// ID and PID namespace are placeholders.
func agentState(s *hosttest.State, out *strings.Builder) {
	out.WriteString("boot b\nspace pid:[1]\n")
	if f, runs := s.Files[puppetRuns]; runs {
		fmt.Fprintf(out, "running %s 99\n", f.Content)
	}
	if f, disabled := s.Files[puppetLock]; disabled {
		fmt.Fprintf(out, "disabled %s\n", f.Content)
	}
}

// puppetProbe simulates the script that reads the agent's state.
func (a *puppetAgent) puppetProbe(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	if v["puppet"] != puppetProgram {
		return notSimulated(c)
	}
	var out strings.Builder
	out.WriteString("\n@@drover-puppet@@ agent\n")
	if v["lock"] == "" {
		fmt.Fprintf(&out, "setting agent_catalog_run_lockfile = %s\nsetting agent_disabled_lockfile = %s\nsetting certname = %s.example.net\n", puppetRuns, puppetLock, a.host.Name)
	}
	agentState(s, &out)
	if f, there := s.Files[a.puppetCatalog()]; there && v["managed"] != "" {
		fmt.Fprintf(&out, "catalog plain 0 %s\n", base64.StdEncoding.EncodeToString([]byte(f.Content)))
	}
	out.WriteString("@@drover-puppet@@ end\n")
	return host.Result{Stdout: []byte(out.String())}
}

// puppetDisable simulates the script that disables the agent.
func (a *puppetAgent) puppetDisable(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	run, message := v["run"], v["message"]
	if !c.Header().Whole || run == "" || v["disabled"] != puppetLock || v["note"] != puppetNote {
		return notSimulated(c)
	}
	var out strings.Builder
	out.WriteString("\n@@drover-puppet@@ agent\n")
	reason := agentDisabled(*s)
	old, ours := strings.CutPrefix(reason, "drover run ")
	if ours { // take over from an earlier drover run; an operator's reason is kept
		old, _, _ = strings.Cut(old, ":")
		delete(s.Units, puppetTimer+old+".timer")
		delete(s.Files, puppetLock)
	}
	if reason == "" || ours {
		s.Units[puppetTimer+run+".timer"] = hosttest.Unit{Active: true}
		err := s.Put(puppetNote, fmt.Sprintf("run=%s\nsince=%s\nlock=%s\n", run, v["since"], puppetLock), 0o644, "root:root")
		if err == nil {
			err = disableAgent(s, message)
		}
		if err != nil {
			return host.Result{Exit: 1, Stderr: []byte(err.Error())}
		}
	}
	agentState(s, &out)
	out.WriteString("@@drover-puppet@@ end\n")
	return host.Result{Stdout: []byte(out.String())}
}

// puppetEnable simulates the script that re-enables the agent, provided that the run with the ID c.Argv[2] disabled
// it.
func puppetEnable(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 4 || c.Argv[1] != puppetLock || c.Argv[3] != puppetNote {
		return notSimulated(c)
	}
	run := c.Argv[2]
	if strings.HasPrefix(agentDisabled(*s), "drover run "+run+":") {
		delete(s.Files, puppetLock)
	}
	if strings.HasPrefix(s.Files[puppetNote].Content, "run="+run+"\n") {
		delete(s.Files, puppetNote)
	}
	delete(s.Units, puppetTimer+run+".timer")
	if len(s.Below(membership)) == 1 { // the directory itself
		delete(s.Files, membership)
	}
	return host.Result{}
}

// factChanging simulates the script that tells Puppet that drover is changing the host. The signal is the file mode
// of drover's Facter fact file. The arguments are that file and the mode.
func factChanging(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 3 {
		return notSimulated(c)
	}
	mode, err := strconv.ParseUint(c.Argv[2], 8, 32)
	if err != nil {
		return notSimulated(c)
	}
	if f, there := s.Files[c.Argv[1]]; there {
		f.Mode = fileMode(mode)
		s.Files[c.Argv[1]] = f
	}
	return host.Result{}
}

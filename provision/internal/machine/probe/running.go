package probe

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/health"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/machine/interference"
)

// This file reads what can be wrong on a host although its files are as wanted and its units are active.

// Running is what a host really runs. It is read with Scope.Units; the firewall only if kube-proxy is among them.
type Running struct {
	// Programs has, by unit, the executable of a main process that is not the program that drover installed.
	Programs map[string]string
	// Foreign are the settings of others that get in the way.
	Foreign interference.Settings
	// Proxy and Calico tell of the rules of kube-proxy and of Calico.
	Proxy, Calico Rules
	// Legacy tells of Calico's rules in legacy iptables.
	Legacy Legacy
	// NoFelix means that something of Calico's is absent, and that no known Felix runs to tell whether it should be there.
	NoFelix bool
	// Services are those of the host's own system.
	Services hostservices.Found
	// Frozen lists the active units whose main process a signal has stopped.
	Frozen []string
	// Answers has, by unit, what those said that are not well. The probe does not ask them; `drover status` does.
	Answers map[string]health.Answer
	// Vitals has the facts that Scope.Vitals asks for. It is nil without that, or if VitalsErr is set.
	Vitals    *hostfacts.Facts
	VitalsErr error
}

// Rules tells whether a program's firewall rules are in the kernel. It is RulesMissing, or the tool that shows the
// rules, such as "nft". It is empty if the probe could not look, or if the program does not run or has just started.
type Rules string

// RulesMissing means that the program has run for a minute or more, and its rules are not there.
const RulesMissing Rules = "missing"

// Legacy tells of Calico's rules in legacy iptables. It is empty if there are none.
type Legacy string

// The states of such rules.
const (
	LegacyInUse Legacy = "in use" // Felix may still write them
	LegacyStale Legacy = "stale"  // Felix writes to nftables. They drop the traffic of each pod that has started since.
)

// Tool returns the program that shows the rules, or "" if they were not seen.
func (r Rules) Tool() string {
	if r == RulesMissing {
		return ""
	}
	return string(r)
}

var (
	//go:embed running.sh
	runningScript host.Code
	//go:embed rules.sh
	rulesScript host.Code
	//go:embed felix.sh
	felixScript host.Code
)

// FindFelix defines the shell function felix, which prints the PID of Calico's Felix. Paths begin with $root.
func FindFelix() host.Code { return felixScript }

// running returns the code of the section "running", and its variables. It needs $shown from the section "units".
func (s Scope) running() (host.Code, [][2]string) {
	code := interference.DropInsScript() + hostservices.Script() + runningScript
	firewall, pods := slices.Contains(s.Units, manifests.KubeProxyUnit), ""
	if firewall {
		code += interference.FirewallScript() + FindFelix() + rulesScript
	}
	if firewall && s.PodNetwork.IsValid() {
		code, pods = code+interference.ObstaclesScript(), s.PodNetwork.String()
	}
	return code, [][2]string{
		{"root", ""}, interference.Watched(), {"firewall", host.Flag(firewall)}, {"proxy_config", manifests.KubeProxyConfigPath}, {"pods", pods},
	}
}

// running parses the section "running". It has two lines on a host that is well.
func (s *parser) running(body string) {
	r := &s.Running
	for line := range strings.Lines(body) {
		switch kind, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); kind {
		case "proxy":
			r.Proxy = Rules(s.intern(rest))
		case "calico":
			r.Calico = Rules(s.intern(rest))
		case "legacy":
			r.Legacy = Legacy(s.intern(rest))
		case "no-felix":
			r.NoFelix = true
		case "service":
			r.Services.Add(line)
		case "frozen":
			r.Frozen = append(r.Frozen, s.intern(rest))
		case "program":
			if r.Programs == nil {
				r.Programs = map[string]string{}
			}
			unit, program, _ := strings.Cut(s.intern(rest), " ")
			r.Programs[unit] = program
		default:
			r.Foreign.Add(line)
		}
	}
}

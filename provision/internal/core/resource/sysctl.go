package resource

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// Sysctls is the resource for the sysctl values of a host's running kernel. A separate File makes them
// persistent.
type Sysctls struct {
	Host   string
	Values map[string]string
	// Optional are keys that some kernels or namespaces lack. A missing key is then accepted.
	Optional map[string]bool
	Needs    []plan.ID
}

// SysctlsID returns the ID of a host's kernel settings.
func SysctlsID(hostname string) plan.ID { return plan.NewID(hostname, "sysctl", "kubernetes") }

// Item returns the wanted values.
func (s Sysctls) Item() plan.Item {
	return plan.Item{ID: SysctlsID(s.Host), Needs: s.Needs, Want: plan.State(s.Values)}
}

// Scope returns the sysctl keys that must be read from the host for Observe.
func (s Sysctls) Scope() probe.Scope {
	return probe.Scope{Sysctls: slices.Sorted(maps.Keys(s.Values))}
}

// Observe returns the current values. A setting that the kernel lacks is "absent".
func (s Sysctls) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(SysctlsID(s.Host))
	if err != nil {
		return nil, err
	}
	have := plan.State{}
	for key := range s.Values {
		value, ok := snap.Sysctls[key]
		switch {
		case !ok && s.Optional[key]:
			value = s.Values[key]
		case !ok:
			value = "absent"
		}
		have[key] = value
	}
	return have, nil
}

// Apply sets the values that differ.
func (s Sysctls) Apply(ctx context.Context, w Env, c plan.Change) error {
	h, err := w.Host(s.Host)
	if err != nil {
		return err
	}
	argv := []string{"sysctl", "-q", "-w"}
	for _, key := range slices.Sorted(maps.Keys(s.Values)) {
		if c.Before[key] != s.Values[key] {
			argv = append(argv, fmt.Sprintf("%s=%s", key, s.Values[key]))
		}
	}
	_, err = h.Run(ctx, host.Cmd{Argv: argv})
	return err
}

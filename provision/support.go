package provision

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// Support is what `drover support` has read. A part that could not be read is nil, and Gaps says why. Journals and
// errors may hold secrets: clean them before they are shown or kept.
type Support struct {
	Status   *status.Status
	Services *status.ServicesStatus // also nil without a services block
	Plan     *plan.Plan             // without the changed lines of files
	Warnings []string               // of the plan
	Facts    readiness.Survey
	Lock     *LockState
	Runs     []Run
	Journals []Journal
	Gaps     []Gap
}

// Journal is the end of a unit's journal.
type Journal struct{ Host, Unit, Text string }

// Gap is a part that was not read.
type Gap struct {
	What string
	Why  error
}

// SupportRequest selects the journals. Those of masters and of troubled hosts are always read.
type SupportRequest struct {
	Hosts   []string // further hosts of the inventory
	Entries int      // of each unit
}

const (
	// mostTroubled limits the troubled nodes whose journals are read: many have the same cause.
	mostTroubled = 10
	// journalsLimit is the time for all journals of one host.
	journalsLimit = time.Minute
)

// ReadSupport reads all that it can of a cluster, with one login to each host. It changes nothing and takes no lock.
// If ctx ends, it returns what it has.
func ReadSupport(ctx context.Context, c *inventory.Cluster, o Options, r SupportRequest) (s Support) {
	o.Health = true
	client := NewClient(c, o)
	defer client.Close()
	s.inspect(ctx, client)
	unreachable := map[string]error{}
	if client.last != nil {
		maps.Copy(unreachable, client.last.Unreachable)
	} else { // the inspection ended before its probes
		unreachable = client.fleet.ConnectAll(ctx, c.Hosts(), nil)
	}
	for _, name := range slices.Sorted(maps.Keys(unreachable)) {
		s.gap("the state of "+name, unreachable[name])
	}
	s.readMasters(ctx, client, unreachable)
	s.readJournals(ctx, client, r)
	s.readFacts(ctx, client, unreachable)
	return s
}

// gap records a part that was not read, unless why is nil.
func (s *Support) gap(what string, why error) {
	if why != nil {
		s.Gaps = append(s.Gaps, Gap{what, why})
	}
}

// inspect reads the status, the plan and the Services.
func (s *Support) inspect(ctx context.Context, client *Client) {
	o, err := client.Inspect(ctx)
	if err != nil {
		s.gap("the status, the BGP sessions and the plan", err)
		return
	}
	s.Warnings, err = o.Warnings, o.CannotPlan
	if err == nil {
		var p plan.Plan
		if p, err = o.Compare(ctx); err == nil {
			s.Plan = &p
		}
		o.Compare = func(context.Context) (plan.Plan, error) { // the status needs no second comparison
			own := p
			own.Changes = slices.Clone(p.Changes)
			return own, err
		}
	}
	s.gap("the plan", err)
	s.gap("what the API holds", o.State.API.Err)
	s.gap("etcd's members", o.State.Etcd.Err)
	s.Status = new(o.Status(ctx))
	if len(o.Cluster.ServingBigIPs()) > 0 {
		s.Services = new(o.Services(ctx))
	}
}

// readMasters reads the history and the lock.
func (s *Support) readMasters(ctx context.Context, client *Client, unreachable map[string]error) {
	masters := slices.DeleteFunc(inventory.Names(client.cluster.KubeMasters), func(name string) bool { return !client.fleet.Connected(name) })
	if len(masters) == 0 {
		s.gap("the history and the lock", errors.New("no master could be reached"))
		return
	}
	runs, errs := observed.ReadRuns(ctx, client.fleet, masters)
	for i, err := range errs {
		s.gap("the history on "+masters[i], err)
	}
	if slices.Contains(errs, nil) {
		s.Runs = append([]Run{}, runs...)
	}
	s.Lock = &LockState{Cluster: client.cluster.Name, State: client.showLock(ctx, unreachable), Unreachable: map[string]error{}}
	for _, m := range client.cluster.KubeMasters {
		if err := errors.Join(unreachable[m.Name], s.Lock.Failed[m.Name]); err != nil {
			s.Lock.Unreachable[m.Name] = err
		}
	}
}

func (s *Support) readFacts(ctx context.Context, client *Client, unreachable map[string]error) {
	hosts := inventory.Names(client.cluster.Hosts())
	seen, failed := readiness.SurveyHosts(ctx, client.source(client.cluster), slices.Clone(hosts))
	s.Facts = readiness.Survey{Cluster: client.cluster, Facts: []readiness.Facts{}, Unreachable: failed, At: client.options.Now()}
	for _, name := range hosts {
		s.gap("the facts of "+name, failed[name])
		if f, ok := seen[name]; ok {
			s.Facts.Facts = append(s.Facts.Facts, f)
		} else if failed[name] == nil && unreachable[name] != nil {
			failed[name] = unreachable[name]
		}
	}
}

// journalHosts returns the masters, the named hosts, and the first troubled nodes.
func (s *Support) journalHosts(c *inventory.Cluster, named []string) []string {
	names := slices.Concat(inventory.Names(c.KubeMasters), named)
	if s.Status != nil {
		troubled := slices.DeleteFunc(s.Status.Troubled(), func(name string) bool { return slices.Contains(names, name) })
		if len(troubled) > mostTroubled {
			s.gap("the journals of "+strings.Join(troubled[mostTroubled:], ", "),
				fmt.Errorf("only those of %d troubled nodes are read: `drover support NAME` adds another", mostTroubled))
			troubled = troubled[:mostTroubled]
		}
		names = append(names, troubled...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (s *Support) readJournals(ctx context.Context, client *Client, r SupportRequest) {
	names := s.journalHosts(client.cluster, r.Hosts)
	ctx, cancel := wait.WithTimeoutCause(ctx, journalsLimit, "the journals were not read within")
	defer cancel()
	var mu sync.Mutex
	errs := client.fleet.Each(names, func(_ int, name string) error {
		if !client.fleet.Connected(name) {
			return errors.New(name + " is unreachable")
		}
		var errs []error
		for _, unit := range unitsOf(client.cluster, name) {
			text, err := diagnostics.Tail(ctx, client.fleet.Reader(name), unit, r.Entries)
			if errs = append(errs, err); err == nil {
				mu.Lock()
				s.Journals = append(s.Journals, Journal{name, unit, text})
				mu.Unlock()
			}
		}
		return errors.Join(errs...)
	})
	slices.SortStableFunc(s.Journals, func(a, b Journal) int { return strings.Compare(a.Host, b.Host) })
	for i, err := range errs {
		s.gap("journals of "+names[i], err)
	}
}

// unitsOf returns the units that drover may have made on a host.
func unitsOf(c *inventory.Cluster, name string) []string {
	units := []string{manifests.ContainerdUnit, manifests.KubeletUnit, manifests.KubeProxyUnit, manifests.HAProxyUnit}
	if h, _ := c.Host(name); h.Role == inventory.RoleMaster {
		return append([]string{manifests.EtcdUnit, manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit}, units...)
	}
	return units
}

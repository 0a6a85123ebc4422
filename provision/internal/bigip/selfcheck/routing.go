package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// scratch is the name of the test's peer-group. It is shut down, and never written to the device's disk.
const scratch = "drover-selftest"

// scratchPeering returns the cluster's peering under that name, with one neighbor that does not exist.
func (r *run) scratchPeering(password string) bgp.Peering {
	p := r.Peering
	p.Cluster, p.UID, p.ClusterAS = scratch, "selftest", p.LocalAS
	p.Neighbors, p.Auth = []bgp.Neighbor{{Name: scratch, Address: testAddress(1)}}, bgp.Auth{Password: inventory.NewSecret(password), Reveal: true}
	return p
}

// readShell returns the outputs of the routing shell, and records the lines about the test's peer-group.
func (r *run) readShell(ctx context.Context) (map[string]string, error) {
	shell, err := r.Shell()
	if err != nil {
		return nil, err
	}
	seen, err := probe.RoutingShell(ctx, shell)
	r.recorder.addShell(probe.RunningConfig, scratchLines(strings.Split(seen.Texts[probe.RunningConfig], "\n")))
	return seen.Texts, err
}

// scratchLines returns the lines about the test's peer-group and its neighbor.
func scratchLines(lines []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool {
		return !strings.Contains(line, scratch) && !slices.Contains(strings.Fields(line), testAddress(1).String())
	})
}

func (r *run) readRouting(ctx context.Context) error {
	texts, err := r.readShell(ctx)
	if err != nil {
		return err
	}
	sessions, err := bgp.ParseNeighbors(texts[probe.Neighbors])
	if err != nil {
		return err
	}
	p, err := r.Peering.WithLiveState(texts[probe.Routes], texts[probe.Neighbors])
	if err != nil {
		return err
	}
	r.say("BGP neighbors: %d", len(sessions))
	if _, err := bgp.Delta(texts[probe.RunningConfig], p); err != nil && !errors.As(err, new(*bgp.ForeignGroupError)) { // the UID is not known here
		return warn("`drover apply` would refuse: %v", err)
	}
	if strings.Contains(texts[probe.RunningConfig], scratch) && !r.BGP {
		return warn("an earlier run has left the peer-group %s: a run with --bgp removes it", scratch)
	}
	return nil
}

// enter enters lines without saving them.
func (r *run) enter(ctx context.Context, lines ...string) error {
	shell, err := r.Shell()
	if err != nil || len(lines) == 0 {
		return err
	}
	session := bgp.Paste(lines)
	err = bgp.Enter(ctx, shell, session[:len(session)-1])
	r.recorder.addShell(strings.Join(scratchLines(lines), "\n"), []string{fmt.Sprintf("refused: %t", err != nil)})
	return err
}

func (r *run) process() string { return fmt.Sprintf("router bgp %d", r.Peering.LocalAS) }

// bring enters what the peer-group lacks, but no setting of the BGP process, and returns the configuration after that.
func (r *run) bring(ctx context.Context, want bgp.Peering) (running string, _ error) {
	for first := true; ; first = false {
		texts, err := r.readShell(ctx)
		if running = texts[probe.RunningConfig]; err != nil {
			return "", err
		}
		if !slices.Contains(strings.Split(running, "\n"), r.process()) {
			return "", skipped("the BIG-IP does not run BGP in its as_number yet")
		}
		lines, err := bgp.Delta(running, want)
		if lines = scratchLines(lines); err != nil || len(lines) == 0 {
			return running, err
		}
		if !first {
			return "", fmt.Errorf("it does not read back as it was entered, and drover would again and again enter `%s`", strings.TrimSpace(lines[0]))
		}
		lists := slices.IndexFunc(append(lines, " "), func(line string) bool { return line[0] == ' ' })
		lines = slices.Insert(lines, lists, r.process(), " neighbor "+scratch+" peer-group", " neighbor "+scratch+" shutdown")
		if err := r.enter(ctx, lines...); err != nil {
			return "", err
		}
	}
}

const firstPassword, secondPassword = "selftest-first", "selftest-second"

func (r *run) enterGroup(ctx context.Context) error {
	_, err := r.bring(ctx, r.scratchPeering(firstPassword))
	return err
}

func (r *run) changePassword(ctx context.Context) error {
	switch running, err := r.bring(ctx, r.scratchPeering(secondPassword)); {
	case err != nil:
		return err
	case strings.Contains(running, firstPassword):
		return errors.New("the group's neighbor keeps the former password, so `drover bgp password` would end the sessions for good")
	case !strings.Contains(running, secondPassword):
		return skipped("it shows passwords encrypted")
	}
	return nil
}

func (r *run) enterWrongLine(ctx context.Context) error {
	if r.enter(ctx, r.process(), " neighbor "+scratch+" no-such-setting") == nil {
		return warn("imish refuses it without a word, so drover learns of a refusal only when it reads the configuration again")
	}
	return nil
}

func (r *run) removeGroup(ctx context.Context) error {
	for first := true; ; first = false {
		texts, err := r.readShell(ctx)
		if err != nil {
			return err
		}
		lines, err := bgp.Removal(texts[probe.RunningConfig], r.scratchPeering(""))
		if left := scratchLines(strings.Split(texts[probe.RunningConfig], "\n")); err != nil || len(left) == 0 {
			return err
		} else if !first {
			return fmt.Errorf("`%s` is left: remove it", strings.TrimSpace(left[0]))
		}
		if err := r.enter(ctx, lines...); err != nil {
			return err
		}
	}
}

package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the way back: what is said of it, the snapshot and the record that prepare it, and etcd's downgrade.

// explain adds the notes on what the upgrade changes, and how far it can be taken back.
func (u *upgrading) explain() {
	note := func(format string, args ...any) { u.p.Notes = append(u.p.Notes, fmt.Sprintf(format, args...)) }
	if len(u.step.Moves) == 0 {
		return
	}
	note("%s: %s", map[bool]string{false: "upgrade", true: "back"}[u.Back], versions.List(u.step.Moves))
	if len(u.step.Later) > 0 {
		note("%s: %s", map[bool]string{true: "then", false: "left to the next run, or to --all"}[u.All], versions.List(u.step.Later))
	}
	s, minor := inventory.SupportedVersions(), u.minor
	supported := map[string][]string{versions.Kubernetes: s.Kubernetes, versions.Etcd: s.Etcd, versions.Containerd: s.Containerd, versions.Calico: s.Calico}
	if minor.Component != "" && !slices.Contains(supported[minor.Component], versions.Minor(minor.To)) {
		u.p.Warnings = append(u.p.Warnings, fmt.Sprintf("this drover was not tested with %s %s: `drover version` lists what it supports", minor.Component, versions.Minor(minor.To)))
	}
	const back = "the way back: `drover upgrade --back` loses no write, at any point and also after the end"
	switch {
	case u.Back:
		note("nothing is restored, so all writes stay. %s", u.backup())
		if minor.Component == versions.Etcd {
			note("etcd %s starts with no snapshot that %s has taken so far, so another is taken once the data have its format", versions.Minor(minor.To), versions.Minor(minor.From))
		}
	case minor.Component == versions.Calico:
		note("the way back: there is none from the moment that Calico's objects change, which is right after the snapshot")
	case minor.Component == versions.Etcd:
		note(back+", while all members of etcd answer. From the moment that the last one runs %s, new snapshots need %[1]s", versions.Minor(minor.To))
	case minor.Component == versions.Kubernetes:
		note(back+". It may drop fields that only %s has from objects that are written again", versions.Minor(minor.To))
	default:
		note(back)
	}
}

// backup names the snapshot from before the last upgrade, and the commands that restore it.
func (u *upgrading) backup() string {
	var masters []probe.Snapshot
	for _, m := range u.in.Cluster.KubeMasters {
		masters = append(masters, u.in.Observed.Probes[m.Name])
	}
	kept := snapshot.BeforeUpgrade(masters)
	if kept == nil {
		return "No master has a snapshot from before the upgrade"
	}
	age := max(0, u.in.Desired.Now().Sub(kept.Taken)).Round(time.Second)
	return fmt.Sprintf("The snapshot from before the last upgrade is %s:%s, %s old. If etcd's data are damaged, "+
		"`drover backup --before-upgrade --out FILE --recipients-file KEY.pub` and `drover etcd recover --from FILE --identity KEY --survivor %[1]s` restore it", kept.Host, kept.Path, age)
}

// secure adds the snapshot of etcd and then the masters' record of the upgrade, after the steps in last. It returns what
// comes last then.
func (u *upgrading) secure(last []plan.ID) []plan.ID {
	if len(u.step.Moves) == 0 {
		return last
	}
	last = u.add(last, u.snapshot("etcd", !u.step.Begun && !u.Back)...)
	record := u.last.With(u.step)
	var files []resource.Resource
	for _, m := range u.in.Cluster.KubeMasters {
		files = append(files, resource.File{Host: m.Name, Path: versions.RecordPath, Content: record.Text(), Mode: 0o644})
	}
	return u.add(last, files...)
}

func (u *upgrading) isMaster(name string) bool {
	return slices.Contains(inventory.Names(u.in.Cluster.KubeMasters), name)
}

// snapshot returns the step that takes a snapshot on a master. With keep, it stays until the next upgrade. There is no
// step if no member answers: an earlier run has then stopped etcd, after its own snapshot. Otherwise the preconditions refuse.
// It does not fall back to another master: the snapshot that is kept must replace the one from the upgrade before.
func (u *upgrading) snapshot(name string, keep bool) []resource.Resource {
	members := u.in.Observed.Etcd.Status.Members
	i := slices.IndexFunc(members, func(m etcd.MemberStatus) bool { return m.Answers() && !m.Learner && u.isMaster(m.Name) })
	if i < 0 {
		return nil
	}
	master := members[i].Name
	return []resource.Resource{resource.Once(plan.NewID(master, "snapshot", name), nil, plan.State{"taken": "now"}, nil, func(ctx context.Context, w resource.Env) error {
		h, err := w.Host(master)
		if err != nil {
			return err
		}
		taken, err := snapshot.Take(ctx, h, u.in.Desired.Now(), u.in.Observed.Etcd.Agreement)
		if err != nil || !keep {
			return err
		}
		return snapshot.KeepBeforeUpgrade(ctx, h, taken)
	})}
}

// downgrade returns the step that has etcd write the format of its earlier minor version, before the first member goes
// back. If the way back was given up, it returns the step that cancels that, for after the last member.
func (u *upgrading) downgrade() (enable, cancel []resource.Resource) {
	downgrading := func(m etcd.MemberStatus) bool { return m.Storage.Downgrading }
	switch minor := versions.Minor(u.minor.To); {
	case u.Back && u.minor.Component == versions.Etcd && u.in.Observed.Etcd.Status.Quorum().Has():
		enable = append(enable, etcdStep("format "+minor, func(s etcd.Status) error { return readableBy(s, minor) },
			func(ctx context.Context, c *etcd.Client) error { return c.EnableDowngrade(ctx, minor) }))
	case !u.Back && slices.ContainsFunc(u.in.Observed.Etcd.Status.Members, downgrading):
		cancel = append(cancel, etcdStep("no downgrade", func(s etcd.Status) error {
			if i := slices.IndexFunc(s.Members, downgrading); i >= 0 {
				return fmt.Errorf("%s has one enabled", s.Members[i])
			}
			return nil
		}, func(ctx context.Context, c *etcd.Client) error { return c.CancelDowngrade(ctx) }))
	}
	return enable, cancel
}

// readableBy returns nil if the data of all members that answer are in the format of a minor version, and stay so.
func readableBy(s etcd.Status, minor string) error {
	stays := false
	for _, m := range s.Members {
		if m.Err == nil && versions.Minor(m.Storage.Version) != minor {
			return fmt.Errorf("%s has the format %s", m, m.Storage.Version)
		}
		// etcd takes the newer format as soon as all members answer with the newer version.
		stays = stays || m.Err != nil || m.Storage.Downgrading || versions.Minor(m.Version) == minor
	}
	if !stays {
		return fmt.Errorf("all members are about to leave the format %s", minor)
	}
	return nil
}

// etcdStep returns a step that repeats a request to etcd until done returns nil.
func etcdStep(want string, done func(etcd.Status) error, request func(context.Context, *etcd.Client) error) resource.Step {
	return resource.Step{
		ID: plan.NewID(plan.ClusterHost, "etcd", "downgrade"), Want: plan.State{"data": want},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			s, err := seen.Cluster.EtcdStatus(ctx)
			if err == nil && done(s) != nil {
				return plan.State{"data": "not yet"}, nil
			}
			return plan.State{"data": want}, err
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return wait.For(ctx, wait.Condition{What: "etcd to have " + want, Limit: 2 * time.Minute, Every: time.Second, Check: func(ctx context.Context) error {
				return requestUnless(ctx, w.Cluster, done, request)
			}}, w.Waiting)
		},
	}
}

// requestUnless returns nil if done does. Otherwise it makes the request, and returns why it is not done yet.
func requestUnless(ctx context.Context, access *cluster.Client, done func(etcd.Status) error, request func(context.Context, *etcd.Client) error) error {
	client, err := access.Etcd()
	if err != nil {
		return err
	}
	defer client.Close()
	s, err := client.Status(ctx)
	if err != nil {
		return err
	}
	if err = done(s); err == nil {
		return nil
	}
	return cmp.Or(request(ctx, client), err)
}

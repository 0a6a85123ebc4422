package recovery

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/webhooks"
	"github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/etcd/recovery/restore"
	"github.com/droverctl/drover/provision/plan"
)

// Operation holds what the operator asked for.
type Operation struct {
	Lost []string // masters that are gone for good
	// Survivor is the master that becomes the cluster. It may be empty if only one can.
	Survivor string
	// From is the backup to restore. Without one, the survivor's own data are used.
	From *Backup
	// CAFingerprint is the operator's word on which CA the backup has, or "". See identity.BackupOrigin.
	CAFingerprint string
	// PoweredOff is the operator's word that the lost masters do not run, where only a firewall may be answering.
	PoweredOff bool
	// SetWebhooksAside keeps admission webhooks that fail closed from refusing the writes to the API.
	SetWebhooksAside bool
	// Began is when the command was given.
	Began time.Time
}

// Backup is a backup that was verified, with what is in it.
type Backup struct {
	file     *backup.File
	contents backup.Contents
	flags    string // those that name it and its keys on a command line
}

// OpenBackup decrypts and verifies a backup with a private key from one of the identity files. ask returns the
// passphrase of such a file, and may be nil.
func OpenBackup(ctx context.Context, path string, identities []string, ask func(file string) ([]byte, error)) (*Backup, error) {
	file, err := backup.OpenWith(ctx, path, identities, ask)
	if err != nil {
		return nil, err
	}
	contents, err := file.Inspect(ctx)
	flags := "--from " + host.Quote(path)
	for _, key := range identities {
		flags += " --identity " + host.Quote(key)
	}
	return &Backup{file, contents, flags}, err
}

// command returns the command line of the operation, in backticks.
func (o Operation) command() string {
	words := []string{"drover etcd recover"}
	if len(o.Lost) > 0 {
		words = append(append(words, "--lost"), o.Lost...)
	}
	if o.From != nil {
		words = append(words, o.From.flags)
	}
	if o.CAFingerprint != "" {
		words = append(words, "--ca-fingerprint", o.CAFingerprint)
	}
	if o.Survivor != "" {
		words = append(words, "--survivor", o.Survivor)
	}
	if o.PoweredOff {
		words = append(words, "--powered-off")
	}
	if o.SetWebhooksAside {
		words = append(words, webhooks.Flag)
	}
	return "`" + strings.Join(words, " ") + "`"
}

// on returns the operation with that survivor.
func (o Operation) on(survivor string) Operation {
	o.Survivor = survivor
	return o
}

// source returns what identifies the data in the record of a recovery.
func (o Operation) source() string {
	if o.From == nil {
		return ""
	}
	return o.From.file.Manifest.Snapshot.SHA256
}

// Select returns all hosts, because each has a load balancer and gets the record. Only a restore has a target: the
// master that it installs.
func (o Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Selection{
		Hosts: c.Hosts(), Lost: o.Lost, SkipUnreachable: true,
		ReadOnAll: probe.Scope{Paths: []string{manifests.HAProxyConfigPath, identity.KubeletCert}}, ReadOnMasters: observed.BrokenScope(),
	}
	if o.From != nil {
		s.GivenKeys, s.Targets = o.From.file.Keys, map[string]bool{o.target(c): true}
	}
	return s
}

// Assess asks for neither a quorum nor the API. The members are the concern of Plan.
func (Operation) Assess(r assess.Request) (assess.Result, error) { return assess.Hosts(r) }

// target returns the master that a backup is restored on, or "".
func (o Operation) target(c *inventory.Cluster) string {
	for _, m := range c.KubeMasters {
		if m.Name == o.Survivor || o.Survivor == "" && !slices.Contains(o.Lost, m.Name) {
			return m.Name
		}
	}
	return ""
}

// recovering builds the proposal of a recovery.
type recovering struct {
	planner
	in       operation.Input
	seen     observed.Recovery
	p        *operation.Proposal
	survivor inventory.Host
	member   restore.Member // with the record that the hosts get
	goesOn   bool           // an earlier run has begun this recovery
}

// Plan returns the steps, or refuses. First the survivor records the recovery as unfinished, which keeps other commands
// from changing the cluster. Then all hosts record it and their load balancers drop the other masters, which are stopped
// if they run. Only then are etcd's data replaced. Last, the Nodes of the other masters are deleted.
func (o planner) Plan(in operation.Input) (*operation.Proposal, error) {
	r := &recovering{planner: o, in: in, seen: in.Observed.Etcd.Recovery, p: &operation.Proposal{Checks: o.checks(in)}}
	if r.isDone() {
		r.p.Warnings = []string{fmt.Sprintf("this recovery was made on %s, and etcd has its quorum", listing.Minute(r.seen.Latest.When))}
		return r.p, nil
	}
	if err := r.check(); err != nil {
		return r.p, err
	}
	r.member = restore.Member{Recovery: r.record(), Address: r.survivor.Address}
	r.warn()

	begun := r.begun()
	begun.Needs = r.saveDropped()
	fenced, err := r.fence(begun.ID)
	if err != nil {
		return r.p, err
	}
	data := r.data(fenced)
	started := []plan.ID{data.ID}
	if o.From != nil {
		set, needs, err := desired.ControlPlane(r.rendering(), r.survivor, slices.Collect(maps.Keys(r.member.Lost)), data.ID)
		if err != nil {
			return r.p, err
		}
		for i := range set.Items {
			set.Items[i].Needs = append(slices.Clip(set.Items[i].Needs), begun.ID)
			started = append(started, set.Items[i].ID)
		}
		data.Needs = append(data.Needs, needs...)
		r.orderKeys(set, &data)
		r.p.Wanted = resource.Set{Resources: append(r.p.Wanted.Resources, set.Resources...), Items: append(r.p.Wanted.Items, set.Items...)}
	}
	serves := r.serves(started)
	deleted := r.nodesDeleted(serves.Item().ID)
	finished := r.finished(deleted.ID)
	if o.SetWebhooksAside {
		deleted.Needs, finished.Needs = []plan.ID{webhooks.AsideID}, []plan.ID{webhooks.BackID}
		r.p.Add(webhooks.Aside(r.survivor.Name, serves.Item().ID), webhooks.Back(deleted.ID))
	} else {
		r.p.PastWebhooks = r.pastWebhooks()
	}
	r.p.Add(begun, data, serves, deleted, finished)
	return r.p, nil
}

// checks returns the preflight of the empty machine that a backup is to be restored on, as the only master. Nothing else
// may hold up a recovery. Once that has begun, the preflight would take the restored data for another etcd's.
func (o planner) checks(in operation.Input) []operation.Check {
	if in.Observed.Phase == identity.Existing || in.Observed.Etcd.Recovery.Latest.Unfinished {
		return operation.NoChecks()
	}
	target := o.target(o.listed)
	alone := in.Cluster.Without(func(h inventory.Host) bool { return h.Role == inventory.RoleMaster && h.Name != target })
	return []operation.Check{operation.Preflight{Of: alone}}
}

// orderKeys puts the keys and certificates of the control plane before the restored data, and its units after them.
// Keys that differ from the backup's are first set aside, with the data that they belong to.
func (r *recovering) orderKeys(set resource.Set, data *resource.Step) {
	var first []plan.ID
	if r.From.otherKey(r.in.Observed.Probes[r.survivor.Name]) != "" {
		aside := r.setAside(slices.Clone(data.Needs))
		r.p.Add(aside)
		first = []plan.ID{aside.ID}
	}
	for i, res := range set.Resources {
		switch item := &set.Items[i]; res.(type) {
		case resource.Shared, resource.Certificate:
			item.Needs, data.Needs = append(item.Needs, first...), append(data.Needs, item.ID)
		case resource.Unit:
			item.Needs = append(item.Needs, data.ID)
		}
	}
}

// record returns the record of this recovery. All masters but the survivor stop being members of etcd.
func (r *recovering) record() identity.Recovery {
	latest := r.seen.Latest
	if r.goesOn {
		latest.Unfinished = false
		return latest
	}
	lost := map[string]netip.Addr{}
	maps.Copy(lost, latest.Lost)
	for _, m := range r.listed.KubeMasters {
		lost[m.Name] = m.Address
	}
	for _, m := range r.gone {
		lost[m.Name] = m.Address
	}
	delete(lost, r.survivor.Name)
	return identity.Recovery{
		UID: r.in.Observed.UID, Number: latest.Number + 1, When: r.Began.UTC().Truncate(time.Second),
		Survivor: r.survivor.Name, From: r.source(), Lost: lost,
	}
}

// rendering returns the inputs of package desired for a cluster whose only master is the survivor.
func (r *recovering) rendering() desired.Inputs {
	d := r.in.Desired
	d.Kept = desired.Kept{}
	d.Cluster = r.in.Cluster.Without(func(h inventory.Host) bool { return h.Role == inventory.RoleMaster && h.Name != r.survivor.Name })
	return d
}

// fence adds what keeps the other masters from serving: the records, the load balancers, and the stop of those that
// run. It returns the IDs of all that.
func (r *recovering) fence(begun plan.ID) (ids []plan.ID, err error) {
	d := r.rendering()
	d.Lock = artifact.Lock{}                 // no lock file, no facts: the next apply rewrites them
	d.Unreachable = func(name string) bool { // a restore installs the survivor's load balancer with its control plane
		return !identity.HasNote(r.in.Observed.Probes[name]) || r.From != nil && name == r.survivor.Name
	}
	steps, err := desired.Balancers(d)
	for _, h := range d.Cluster.KubeNodes {
		if !d.Unreachable(h.Name) {
			steps = append(steps, desired.RecoveryFile(h.Name, r.member.Recovery, begun))
		}
	}
	for _, name := range r.running() {
		steps = append(steps, desired.Stopped(name, begun))
	}
	r.p.Add(steps...)
	earlier := map[plan.ID][]plan.ID{}
	for _, h := range d.Cluster.Hosts() {
		for _, file := range desired.BalancerFiles(h.Name) {
			earlier[file] = []plan.ID{begun}
		}
	}
	r.p.After(earlier)
	for _, s := range steps {
		ids = append(ids, s.Item().ID)
	}
	return append(ids, begun), err
}

// running returns the masters other than the survivor that were reached and have etcd's data.
func (r *recovering) running() []string {
	names := slices.Concat(r.seen.Returned, r.withData())
	return slices.DeleteFunc(names, func(name string) bool { return name == r.survivor.Name })
}

// withData returns the masters that are not left out and have etcd's data.
func (r *recovering) withData() []string {
	return slices.DeleteFunc(inventory.Names(r.in.Cluster.KubeMasters), func(name string) bool {
		return !identity.HasEtcdData(r.in.Observed.Probes[name])
	})
}

// apiPort returns the address of a master's API server.
func apiPort(a netip.Addr) netip.AddrPort { return netip.AddrPortFrom(a, manifests.APIServerPort) }

package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// hasQuorum reports whether a read went through etcd's quorum.
func (r *recovering) hasQuorum() bool {
	s := r.etcd.Status
	return s.Quorum().Has() && s.ReadErr == nil
}

// isDone reports whether the same command has been carried out to its end.
func (r *recovering) isDone() bool {
	latest := r.seen.Latest
	other := func(name string) bool { _, lost := latest.Lost[name]; return !lost }
	return latest.Number > 0 && !latest.Unfinished && latest.From == r.source() && !slices.ContainsFunc(r.Lost, other) &&
		(r.Survivor == "" || r.Survivor == latest.Survivor) && r.hasQuorum() && !r.dropsSide()
}

// check finds the survivor, and returns the first reason not to recover.
func (r *recovering) check() error {
	latest := r.seen.Latest
	r.goesOn = latest.Unfinished && latest.From == r.source() && (r.Survivor == "" || r.Survivor == latest.Survivor)
	if !r.goesOn {
		if err := r.checkLost(); err != nil {
			return err
		}
	}
	find := r.findSurvivor
	if r.From != nil {
		find = r.findTarget
	}
	name, err := find()
	if err != nil {
		return err
	}
	if r.goesOn && name != latest.Survivor {
		return diag.WithFix(fmt.Errorf("this recovery was begun on %s", latest.Survivor), r.on(latest.Survivor).command()+" goes on")
	}
	r.survivor, _ = r.in.Cluster.Host(name)
	if _, reached := r.in.Observed.Probes[name]; !reached || r.survivor.Role != inventory.RoleMaster {
		return fmt.Errorf("%s cannot become the cluster: it is no master of the inventory that was reached and is not lost", name)
	}
	if r.From != nil {
		return r.checkBackup()
	}
	return nil
}

// checkLost refuses unless the quorum is gone or members differ, and all masters that were not reached are named
// and silent.
func (r *recovering) checkLost() error {
	if r.hasQuorum() && !r.dropsSide() {
		fix := "`drover node remove NAME --unreachable` removes a master that is gone, and `drover node replace NAME` replaces it"
		if r.From != nil {
			fix = "`drover backup restore FILE --namespace NAME` brings back what was deleted; `drover help restore` has the steps that put the whole cluster back"
		}
		return diag.WithFix(fmt.Errorf("etcd has its quorum (%s), so there is nothing to recover", r.etcd.Status.Quorum()), fix)
	}
	for _, name := range r.Lost {
		probe, reached := r.in.Observed.Probes[name]
		_, before := r.seen.Latest.Lost[name]
		switch {
		case before:
		case reached && (identity.HasNote(probe) || identity.HasEtcdData(probe)):
			return diag.WithFix(fmt.Errorf("%s is not lost: drover has logged in there", name),
				"if its etcd has stopped, `drover apply` starts it; if it is beyond repair, power it off")
		case !reached && !slices.ContainsFunc(r.gone, func(m gone) bool { return m.Name == name }):
			return fmt.Errorf("neither the inventory nor the cluster has a master %q", name)
		}
	}
	for _, m := range r.gone {
		_, listed := r.in.Cluster.Host(m.Name) // not those named as lost
		at, before := r.seen.Latest.Lost[m.Name]
		switch {
		case before && at == m.Address: // it is no member of this etcd
		case m.Sign.Sure:
			return diag.WithFix(fmt.Errorf("%s is not lost: %s", m.Name, m.Sign.Text),
				"repair it, or power it off for good; if it is a new, empty machine, let drover log in there")
		case !slices.Contains(r.Lost, m.Name) && (r.From == nil || listed && r.in.Unreachable[m.Name] != nil):
			return diag.WithFix(fmt.Errorf("%s (%s) does not answer, and is not named as lost", m.Name, m.Address),
				"bring it back. Only if all that do not answer are gone for good, "+r.withAllLost().command())
		case m.Sign.Text != "" && !r.PoweredOff:
			r.p.Problems = append(r.p.Problems, diag.Problem{Summary: fmt.Sprintf("%s may still run: %s", m.Name, m.Sign.Text), Override: "--powered-off"})
		}
	}
	return nil
}

// findSurvivor returns the master whose data become the cluster's.
func (r *recovering) findSurvivor() (string, error) {
	if r.goesOn {
		return r.seen.Latest.Survivor, nil
	}
	if r.dropsSide() {
		return r.Survivor, checkSide(r.etcd.Agreement, r.Survivor)
	}
	status, left := r.etcd.Status, r.withData()
	left = slices.DeleteFunc(left, func(name string) bool { // a learner may lack most of the data
		return r.etcd.Broken[name].DataLost() ||
			slices.ContainsFunc(status.Members, func(m etcd.MemberStatus) bool { return m.Name == name && m.Learner })
	})
	voters := status.Quorum().Voters
	if voters == 0 { // no member answers
		voters = len(r.in.Cluster.KubeMasters) + len(r.Lost)
	}
	switch {
	case len(left) == 0:
		o := r.Operation
		o.From = &Backup{flags: "--from FILE --identity KEY"}
		return "", diag.WithFix(errors.New("no master is left that has etcd's data"), o.command()+" restores a backup")
	case 2*len(left) > voters:
		return "", diag.WithFix(fmt.Errorf("%s of %d masters still have etcd's data, which is enough for a quorum", strings.Join(left, ", "), voters),
			"`drover apply` starts their etcd; if the data of one are damaged, power it off and add it to --lost")
	case slices.Contains(left, r.Survivor):
		return r.Survivor, nil
	case r.Survivor != "":
		return "", fmt.Errorf("%s cannot be the survivor: those with a vote and etcd's data are %s", r.Survivor, strings.Join(left, ", "))
	case len(left) == 1:
		return left[0], nil
	}
	return furthest(left, status)
}

// furthest returns the master that has committed the most of etcd's log.
func furthest(names []string, s etcd.Status) (best string, err error) {
	var most uint64
	for _, name := range names {
		i := slices.IndexFunc(s.Members, func(m etcd.MemberStatus) bool { return m.Name == name && m.Err == nil })
		if i < 0 {
			return "", diag.WithFix(fmt.Errorf("it is not known which of %s has the newest data, because etcd on %s does not answer", strings.Join(names, ", "), name),
				"name the one that ran last, with --survivor NAME")
		}
		if index := s.Members[i].RaftIndex; best == "" || index > most {
			best, most = name, index
		}
	}
	return best, nil
}

// findTarget returns the master that the backup is restored on. Data that may be newer are only replaced on request.
func (r *recovering) findTarget() (string, error) {
	if left := r.withData(); len(left) > 0 && !r.goesOn && r.Survivor == "" {
		return "", diag.WithFix(fmt.Errorf("%s still has etcd's data, which are probably newer than the backup", left[0]),
			fmt.Sprintf("`drover status` says how to go on with them; if they are damaged, %s sets them aside", r.on(left[0]).command()))
	}
	if name := r.target(r.listed); name != "" {
		return name, nil
	}
	return "", diag.WithFix(errors.New("no master is left to restore the backup on"), "put an empty machine into the inventory as a master")
}

// checkBackup refuses a backup that does not fit the hosts.
func (r *recovering) checkBackup() error {
	file, state := r.From.file, r.in.Observed
	switch stored, runs := file.Manifest.Snapshot.Version, r.in.Cluster.Etcd.Version; {
	case file.Manifest.Cluster != r.in.Cluster.Name || file.Manifest.UID != state.UID:
		return fmt.Errorf("the backup is of the cluster %q (%s), not of %q (%s)", file.Manifest.Cluster, file.Manifest.UID, r.in.Cluster.Name, state.UID)
	case stored != "" && !versions.IsPatch(stored, runs) && !versions.IsNextMinor(stored, runs): // as in an upgrade
		return diag.WithFix(fmt.Errorf("the backup was made by etcd %s, and %s would run etcd %s", versions.Minor(stored), r.survivor.Name, runs),
			fmt.Sprintf("use a backup that etcd %s has made; for masters that are installed anew, write a version of %s into the inventory's etcd block",
				versions.Minor(runs), versions.Minor(stored)))
	}
	if _, err := identity.BackupOrigin(r.in.Cluster, state.Probes, file.Manifest.CA, r.CAFingerprint); err != nil {
		return err
	}
	ours := identity.HasNote(state.Probes[r.survivor.Name]) || r.seen.Latest.Unfinished && r.seen.Latest.Survivor == r.survivor.Name
	if key := r.From.otherKey(r.in.Observed.Probes[r.survivor.Name]); key != "" && !ours {
		return diag.WithFix(fmt.Errorf("%s is no member of the cluster and has another %s than the backup: such a key is never overwritten", r.survivor.Name, key),
			fmt.Sprintf("if it is the machine you mean, move /etc/kubernetes away there, and run %s again", r.command()))
	}
	return nil
}

// otherKey returns the path of a key or CA that differs between a master and the backup, or "".
func (b *Backup) otherKey(master probe.Snapshot) string {
	for _, f := range trust.Files() {
		if have := master.Files[f.Path].SHA256; have != "" && have != b.file.Keys.Digest(f.Path) {
			return f.Path
		}
	}
	return ""
}

// withAllLost returns the operation with all masters named as lost that do not answer.
func (r *recovering) withAllLost() Operation {
	o := r.Operation
	for _, m := range r.gone {
		_, reached := r.in.Observed.Probes[m.Name] // at another address, where a backup can be restored
		if !slices.Contains(o.Lost, m.Name) && (!reached || o.From == nil) {
			o.Lost = append(slices.Clip(o.Lost), m.Name)
		}
	}
	return o
}

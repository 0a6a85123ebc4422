package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/etcd"
)

// This file finds the problems of etcd and the API. A recovery can lose data, so it is named only if too few masters
// are left for a quorum, and only after the advice to bring the others back.

// NoMasterFix is what to do if no master of a cluster answers.
const NoMasterFix = "bring a master back first: check power, network and SSH. Only if all are gone for good, " +
	"`drover etcd recover --from FILE --identity KEY` restores a backup on new machines"

// isGone reports whether a host is unreachable, or has lost all that drover installed.
func (h HostStatus) isGone() bool { return h.Unreachable != "" && !h.Slow || h.isBare() }

// controlProblems returns the problems of etcd and the API.
func (s Status) controlProblems() (ps problems) {
	masters, gone := s.masters()
	// Without a master, only the nodes show that there was a cluster.
	if len(masters) > 0 && len(gone) == len(masters) && s.Standing != "beginning" && slices.ContainsFunc(s.Hosts, func(h HostStatus) bool { return !h.isGone() }) {
		ps.add(harmQuorum, NoMasterFix, "no master is left: %s: unreachable, or without the cluster's data", strings.Join(gone, ", "))
		return ps
	}
	ps = append(ps, s.Etcd.data...)
	if s.Etcd.quota != "" {
		rank := harmLater
		if s.Etcd.alarmed {
			rank = harmAPI
		}
		ps.adopt(rank, "`drover etcd defrag`", s.Etcd.quota)
	}
	apiFix := "`drover apply` starts what has stopped; if that fails, `journalctl -u kube-apiserver` on the masters says why"
	if len(masters) > 0 && !slices.ContainsFunc(masters, func(name string) bool { return s.failingFix(name, manifests.APIServerUnit) == "" }) {
		apiFix = "the API server of each master: " + s.failingFix(masters[0], manifests.APIServerUnit)
	}
	if !s.Etcd.OK && s.Etcd.Text != membersDiffer && s.Etcd.Text != assess.ErrNoKeys.Error() { // missing CA keys are reported in s.Refusals
		p := s.etcdProblem()
		if ps = append(ps, p); p.harm == harmQuorum {
			apiFix = "mend etcd first, then run `drover apply`"
		}
	}
	if !s.API.OK && s.API.Text != assess.ErrNoKeys.Error() {
		ps.add(harmAPI, apiFix, "API: %s", s.API.Text)
		if !s.Etcd.OK && s.etcdProblem().harm == harmQuorum {
			ps.follows("etcd")
		}
	}
	return ps
}

// masters returns the names of the inventory's masters, and those of them that are gone.
func (s Status) masters() (all, gone []string) {
	for _, h := range s.Hosts {
		if h.Role != inventory.RoleMaster {
			continue
		}
		if all = append(all, h.Name); h.isGone() {
			gone = append(gone, h.Name)
		}
	}
	return all, gone
}

// silentVoters counts etcd's voting members, and names those that do not answer: lost if their hosts are gone or not
// in the inventory, and otherwise stopped. If no member told the list, the inventory's masters stand in for it.
func (s Status) silentVoters() (voters int, lost, stopped []string) {
	masters, gone := s.masters()
	members := s.Etcd.Members
	if len(members) == 0 {
		for _, name := range masters {
			members = append(members, EtcdMember{Name: name, silent: true})
		}
	}
	for _, m := range members {
		if m.Learner {
			continue
		}
		voters++
		switch {
		case !m.silent:
		case slices.Contains(gone, m.Name) || !slices.Contains(masters, m.Name):
			lost = append(lost, m.Name)
		case !s.isRefused(m.Name): // the refusal has its fix, and etcd must not be started on a host of another cluster
			stopped = append(stopped, m.Name)
		}
	}
	return voters, lost, stopped
}

// etcdProblem describes an etcd that is not healthy.
func (s Status) etcdProblem() problem {
	text := strings.TrimPrefix(s.Etcd.Text, "etcd: ")
	voters, lost, stopped := s.silentVoters()
	listed := len(s.Etcd.Members) > 0
	const seeJournal = "`journalctl -u etcd` on the masters says more"
	var steps []string
	fixOf := func(name string) string { return s.failingFix(name, manifests.EtcdUnit) }
	if stopped := slices.DeleteFunc(slices.Clone(stopped), func(name string) bool { return fixOf(name) != "" }); len(stopped) > 0 {
		steps = append(steps, fmt.Sprintf("start etcd on %s if it has stopped: `drover apply`, or there `sudo systemctl start etcd`", strings.Join(stopped, ", ")))
	}
	for _, name := range stopped {
		if fixOf(name) != "" {
			steps = append(steps, "etcd on "+name+": "+fixOf(name))
		}
	}
	if len(lost) > 0 {
		steps = append(steps, "bring back "+strings.Join(lost, ", "))
	}
	switch {
	case !listed && s.API.OK: // the API needs a quorum
		return problem{harm: harmMember, text: "etcd: " + text, fix: seeJournal}
	case listed && !s.Etcd.noQuorum && s.Etcd.alarmed:
		return problem{harm: harmAPI, text: "etcd: " + text, fix: "`drover etcd defrag` ends NOSPACE; for CORRUPT, see `drover help etcd`"}
	case listed && !s.Etcd.noQuorum:
		if len(lost) > 0 {
			steps = append(steps, fmt.Sprintf("for a machine that is gone for good, `drover node replace %s`", lost[0]))
		}
		return problem{harm: harmMember, text: "etcd: " + text, fix: strings.Join(append(steps, "restart no other master meanwhile", seeJournal), "; ")}
	case listed:
		text = "etcd has lost its quorum, so nothing in the cluster can be changed: " + text
	default:
		text = "etcd answers on no master: " + text
	}
	switch {
	case len(lost) > 0 && !(etcd.Quorum{Voters: voters, Answers: voters - len(lost)}).Has():
		return problem{harm: harmQuorum, text: text, fix: lostQuorumFix(lost, stopped)}
	case len(stopped) == 0 && len(s.Refusals) == 0: // enough members run, but they elect no leader
		steps = append(steps, "open TCP 2380 between the masters")
	}
	return problem{harm: harmQuorum, text: text, fix: strings.Join(append(steps, seeJournal), "; ")}
}

// lostQuorumFix says what to do if there is no quorum without the lost masters. `drover apply` would be refused, and
// the start of an etcd does not end before there is a quorum.
func lostQuorumFix(lost, stopped []string) string {
	command := "drover etcd recover --lost " + strings.Join(lost, " ")
	fix := fmt.Sprintf("bring back %s first: that loses nothing. Only if they are gone for good, `%s` goes on without them", strings.Join(lost, ", "), command)
	if len(stopped) == 0 {
		return fix
	}
	return fmt.Sprintf("start etcd on %s if it has stopped, there `sudo systemctl start --no-block etcd`; %s. If the data that are left are damaged, "+
		"`%s --from FILE --identity KEY --survivor %s` restores a backup", strings.Join(stopped, ", "), fix, command, stopped[0])
}

package identity

import (
	"errors"
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// masterSummary summarizes the signs of an existing cluster that were found on the masters.
type masterSummary struct {
	caHolder    string   // first master with the latest complete trust bundle (the cluster's CAs and shared keys)
	noted       bool     // at least one master has the membership file that is written on joining
	begun       []string // masters that have etcd's initial cluster settings
	others      []string // masters in begun whose trust bundle differs from caHolder's
	foreignEtcd []string // masters with etcd data that drover did not create
	unreached   []string // masters whose state could not be read
	broken      []string // "host: reason" for each member with an invalid trust bundle
}

// summarizeMasters inspects the masters of the inventory. seen holds the state of the reachable hosts, and notes
// their parsed membership files, both by host name.
func summarizeMasters(c *inventory.Cluster, seen map[string]probe.Snapshot, notes map[string]membership.Note) masterSummary {
	var s masterSummary
	uid := "" // the cluster's UID, which is the key ID of its first CA
	for _, n := range notes {
		uid = n.UID // readNotes refuses differing UIDs
	}
	seals := map[string]string{} // content of the checksum file of each complete bundle, by host
	for _, m := range c.KubeMasters {
		snap, reached := seen[m.Name]
		if !reached {
			s.unreached = append(s.unreached, m.Name)
			continue
		}
		_, noted := notes[m.Name]
		s.noted = s.noted || noted
		switch err := checkBundle(snap, noted, uid); {
		case err == nil:
			seals[m.Name] = snap.Texts[trust.Seal().Path]
			if s.caHolder == "" || trust.Generation(seals[m.Name]) > trust.Generation(seals[s.caHolder]) {
				s.caHolder = m.Name
			}
		case noted:
			s.broken = append(s.broken, m.Name+": "+err.Error())
		}
		data := HasEtcdData(snap)
		_, joining := snap.Files[manifests.EtcdJoinPath]
		switch {
		case joining:
			s.begun = append(s.begun, m.Name)
		case data:
			s.foreignEtcd = append(s.foreignEtcd, m.Name)
		}
	}
	for _, m := range s.begun {
		if seals[m] != seals[s.caHolder] {
			s.others = append(s.others, m)
		}
	}
	return s
}

// checkBundle returns nil if a master has a complete trust bundle and, if uid is set, its CA is that cluster's.
// A member may lack its seal (the bundle's checksum file), as after an interrupted rotation. So for a master with a
// membership file (noted), it is enough that all files exist.
func checkBundle(snap probe.Snapshot, noted bool, uid string) error {
	err := trust.CheckSeal(snap.Texts[trust.Seal().Path], func(path string) string { return snap.Files[path].SHA256 })
	if noted && errors.Is(err, trust.ErrUnsealed) {
		err = checkBundleFiles(snap)
	}
	if err != nil || uid == "" {
		return err
	}
	cert := pki.CAs()[0].Cert.Path
	ca, err := pki.Describe([]byte(snap.Texts[cert]))
	if err != nil {
		return fmt.Errorf("its %s: %w", cert, err)
	}
	if ca.ClusterUID() != uid {
		return fmt.Errorf("its %s is not the cluster's", cert)
	}
	return nil
}

func checkBundleFiles(snap probe.Snapshot) error {
	for _, f := range trust.Files() {
		if have, ok := snap.Files[f.Path]; !ok || have.Size == 0 {
			return fmt.Errorf("it has no %s", f.Path)
		}
	}
	return nil
}

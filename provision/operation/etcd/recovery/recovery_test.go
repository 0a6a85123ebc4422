package recovery

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// world returns what is read of a cluster with a node, and a master m1, m2… for each letter: "d" has etcd's data and
// answers without a leader, "s" has them and has stopped, "e" is empty, and "-" is gone. Later masters have more of the log.
func world(o Operation, masters string) (*planner, operation.Input) {
	c, s := &inventory.Cluster{Name: "prod", CAFingerprint: "sha256:ca"}, &observed.State{UID: "u", Probes: map[string]probe.Snapshot{}}
	c.Etcd.Version = "3.6.16"
	p, r, unreachable := &planner{Operation: o, listed: c}, &s.Etcd.Recovery, map[string]error{}
	member := func() probe.Snapshot { return probe.Snapshot{Texts: map[string]string{membership.Path: "uid=u\n"}} }
	c.KubeNodes, s.Probes["n1"] = []inventory.Host{{Name: "n1", Role: inventory.RoleNode}}, member()
	for i, kind := range masters {
		m := inventory.Host{Name: fmt.Sprint("m", i+1), Role: inventory.RoleMaster, Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)})}
		c.KubeMasters = append(c.KubeMasters, m)
		status := etcd.MemberStatus{Member: etcd.Member{Name: m.Name}, RaftIndex: uint64(i)}
		if kind != 'd' {
			status.Err = errors.New("no answer")
		}
		p.etcd.Status.Members = append(p.etcd.Status.Members, status)
		switch kind {
		case '-':
			p.gone = append(p.gone, gone{Backend: manifests.Backend{Name: m.Name, Address: m.Address}})
			if !slices.Contains(o.Lost, m.Name) {
				unreachable[m.Name] = status.Err
			}
		case 'e':
			s.Probes[m.Name] = probe.Snapshot{}
		default:
			probed := member()
			probed.Dirs = map[string]probe.File{manifests.EtcdDataDir + "/member/wal": {}}
			s.Probes[m.Name] = probed
		}
	}
	r.LeftOut = o.Lost
	in := operation.Input{Cluster: r.Without(c), Observed: s, Unreachable: unreachable}
	in.Desired = desired.Inputs{Cluster: in.Cluster, Bundle: &trust.Bundle{}}
	return p, in
}

// from returns the restore of a backup that a version of etcd has made.
func from(cluster, version string) Operation {
	file := &backup.File{Manifest: backup.Manifest{Cluster: cluster, UID: "u", CA: "sha256:ca"}, Keys: &trust.Bundle{}}
	file.Manifest.Snapshot.SHA256, file.Manifest.Snapshot.Version = "digest", version
	return Operation{From: &Backup{file: file, flags: "--from b --identity k"}}
}

func TestRefusals(t *testing.T) {
	lost := func(names ...string) Operation { return Operation{Lost: names} }
	sign := func(s connectivity.Sign) func(*planner, *observed.State) {
		return func(p *planner, _ *observed.State) { p.gone[0].Sign = s }
	}
	for _, tt := range []struct {
		o       Operation
		masters string
		change  func(*planner, *observed.State)
		want    string
	}{
		{lost("m3"), "dd-", func(p *planner, _ *observed.State) {
			p.etcd.Status.Members[0].LeaderID, p.etcd.Status.Members[1].LeaderID = 1, 1
		}, "etcd has its quorum"},
		{lost("m3"), "ss-", nil, "enough for a quorum"},
		{lost("m2", "m3"), "ds-", nil, "m2 is not lost: drover has logged in"},
		{lost("m2", "m3"), "d--", sign(connectivity.Sign{Text: "n1 connects", Sure: true}), "m2 is not lost: n1 connects"},
		{lost("m2", "m3"), "d--", sign(connectivity.Sign{Text: "refused"}), "m2 may still run: refused (use --powered-off"},
		{lost("m2"), "d--", nil, "m3 (10.0.0.3) does not answer, and is not named"},
		{lost("m2"), "d--", nil, "`drover etcd recover --lost m2 m3`"},
		{lost("m2", "m3", "n1"), "d--", nil, "n1 is not lost"},
		{lost("m2", "m3", "m4"), "d--", nil, `has a master "m4"`},
		{lost("m2", "m3"), "e--", nil, "--from FILE"},
		{lost("m3", "m4", "m5"), "ds---", nil, "--survivor NAME"},
		{lost("m2", "m3"), "d--", func(p *planner, _ *observed.State) { p.etcd.Status.Members[0].Learner = true }, "no master is left"},
		{from("prod", "3.6.0"), "dee", nil, "m1 still has etcd's data"},
		{from("prod", "3.6.0"), "ee-", nil, "m3 (10.0.0.3) does not answer"},
		{from("prod", "3.6.0"), "ede", func(_ *planner, s *observed.State) {
			s.Etcd.Recovery.Latest = identity.Recovery{Number: 1, Survivor: "m2", From: "digest", Unfinished: true}
		}, "`drover etcd recover --from b --identity k --survivor m2` goes on"},
		{from("test", "3.6.0"), "eee", nil, `the backup is of the cluster "test"`},
		{from("prod", "3.6.0"), "eee", func(p *planner, _ *observed.State) { p.From.file.Manifest.CA = "sha256:other" }, "the backup may be forged"},
		{from("prod", "3.7.0"), "eee", nil, "made by etcd 3.7, and m1 would run etcd 3.6.16"},
		{from("prod", "3.4.0"), "eee", nil, "made by etcd 3.4"},
		{from("prod", "3.5.0"), "eee", func(_ *planner, s *observed.State) { // the minor version before is accepted, as in an upgrade
			s.Probes["m1"] = probe.Snapshot{Files: map[string]probe.File{trust.Files()[1].Path: {SHA256: "sha256:newer"}}}
		}, "a key is never overwritten"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			read, in := world(tt.o, tt.masters)
			if tt.change != nil {
				tt.change(read, in.Observed)
			}
			p, err := read.Plan(in)
			said := fmt.Sprint(err)
			for _, problem := range p.Problems {
				said += problem.Paragraph()
			}
			if !strings.Contains(said, tt.want) {
				t.Error(said)
			}
		})
	}
}

// Of two that are left, the one with more of the log survives. Its data are replaced only after the other is stopped
// and the node has dropped the others and has the record.
func TestOrder(t *testing.T) {
	o := Operation{Lost: []string{"m3", "m4", "m5"}}
	read, in := world(o, "dde--")
	p, err := read.Plan(in)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(p.Wanted.Items, func(i plan.Item) bool { return strings.HasPrefix(string(i.ID), "m2/etcd:a cluster of one") })
	if i < 0 {
		t.Fatal(p.Wanted.Items)
	}
	for _, id := range []plan.ID{"m2/recovery:begun", "m1/lost-master:stopped", "n1/unit:" + manifests.HAProxyUnit, "n1/file:" + identity.RecoveryPath} {
		if !slices.Contains(p.Wanted.Items[i].Needs, id) {
			t.Errorf("the data do not wait for %s", id)
		}
	}
}

// A master whose keys were rotated since the backup gets the former ones, but only while it has no data in use.
func TestBackupFromBeforeARotation(t *testing.T) {
	keys, err := trust.Generate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	o := from("prod", "3.6.0")
	o.From.file.Keys = keys
	read, in := world(o, "s")
	key := pki.EncryptionFile()
	probed := in.Observed.Probes["m1"]
	probed.Files = map[string]probe.File{key.Path: {SHA256: "sha256:newer"}}
	in.Observed.Probes["m1"] = probed
	r := recovering{planner: *read, in: in, survivor: in.Cluster.KubeMasters[0], p: &operation.Proposal{}}
	if err := r.checkBackup(); err != nil {
		t.Fatal(err)
	}
	set := resource.Set{}.With(resource.Shared{Host: "m1", File: key, Bundle: keys}, resource.Unit{Host: "m1", Name: manifests.EtcdUnit})
	data := r.data([]plan.ID{"fenced"})
	r.orderKeys(set, &data)
	before := plan.ID("fenced")
	for _, item := range []plan.Item{r.p.Wanted.Items[0], set.Items[0], data.Item(), set.Items[1]} {
		if !slices.Contains(item.Needs, before) {
			t.Errorf("%s does not wait for %s", item.ID, before)
		}
		before = item.ID
	}
}

// Only an empty machine gets a preflight, as the only master, and only until the restore has begun.
func TestChecks(t *testing.T) {
	read, in := world(from("prod", "3.6.0"), "eee")
	checks := read.checks(in)
	if len(checks) != 1 || !slices.Equal(inventory.Names(checks[0].(operation.Preflight).Of.Hosts()), []string{"m1", "n1"}) {
		t.Errorf("%+v", checks)
	}
	in.Observed.Etcd.Recovery.Latest.Unfinished = true
	if checks := read.checks(in); checks == nil || len(checks) > 0 {
		t.Errorf("once it has begun: %+v", checks)
	}
}

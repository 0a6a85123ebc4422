package etcdquota

import (
	"errors"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

func TestProblem(t *testing.T) {
	m := Fullest([]etcd.MemberStatus{
		{Member: etcd.Member{Name: "silent"}},
		{Member: etcd.Member{Name: "large"}, DBSize: 100 << 20, DBQuota: 200 << 20},
		{Member: etcd.Member{Name: "full"}, DBSize: 90 << 20, DBInUse: 80 << 20, DBQuota: 100 << 20},
	})
	stored := func(mib int64) Objects {
		return Objects{Stored: []kube.Stored{
			{Resource: "secrets", Objects: 9, Bytes: mib << 20}, {Resource: "pods", Objects: 3, Bytes: 2048}, {Resource: "nodes", Objects: 2, Bytes: 1024},
			{Resource: "roles", Objects: 1, Bytes: 1}, {Resource: "events", Objects: 500},
		}}
	}
	for want, objects := range map[string]Objects{
		"full takes 90.0 MiB, 90 % of its quota of 100.0 MiB; 10.0 MiB are free pages, and 80.0 MiB objects and their history": {},
		"9 secrets (5.0 MiB), 3 pods (2 KiB), 2 nodes (1 KiB), 500 events (size not known); fix: `drover etcd defrag`":         stored(5),
		"fix: delete objects":                             stored(70),
		"is not known: no API; fix: `drover etcd defrag`": {Err: errors.New("no API")},
	} {
		if got := Problem(m, false, objects); !strings.Contains(got, want) {
			t.Errorf("want %q in: %s", want, got)
		}
	}
}

package identity

import (
	"testing"

	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

func TestCompare(t *testing.T) {
	expected := Expected{Cluster: "c", UID: "u", Name: "n1", MachineID: "id"}
	noted := func(text string) probe.Snapshot {
		return probe.Snapshot{MachineID: "id", Texts: map[string]string{membership.Path: text}}
	}
	for name, test := range map[string]struct {
		probe probe.Snapshot
		want  Match
	}{
		"the member":         {noted("cluster=c\nuid=u\nhost=n1\n"), Same},
		"note without host":  {noted("cluster=c\nuid=u\n"), Same},
		"another host":       {noted("cluster=c\nuid=u\nhost=n2\n"), OtherHost},
		"another cluster":    {noted("cluster=d\nuid=u\nhost=n1\n"), OtherCluster},
		"another UID":        {noted("cluster=c\nuid=v\nhost=n1\n"), OtherCluster},
		"empty note":         {noted(""), OtherCluster},
		"partly reset":       {probe.Snapshot{MachineID: "id"}, Same},
		"another machine-id": {probe.Snapshot{MachineID: "other"}, OtherMachine},
		"no machine-id":      {probe.Snapshot{}, Unknown},
	} {
		if got, _ := expected.Compare(test.probe); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

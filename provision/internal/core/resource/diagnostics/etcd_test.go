package diagnostics

import (
	"strings"
	"testing"
)

func TestEtcdCause(t *testing.T) {
	for line, want := range map[string]EtcdCause{
		`panic: tocommit(4660) is out of range [lastIndex(4301)].`:                                    EtcdBehind,
		`{"level":"warn","error":"the member has been permanently removed from the cluster"}`:         EtcdRemoved,
		`{"level":"fatal","error":"8e9e found data inconsistency with peers"}`:                        EtcdDiffers,
		`{"level":"panic","msg":"failed to open database","error":"invalid database"}`:                EtcdDamaged,
		`{"level":"fatal","msg":"failed to read WAL","error":"write 0.tmp: no space left on device"}`: "",
		`{"level":"warn","msg":"failed to read a snap file","error":"snap: crc mismatch"}`:            "",
		`flag provided but not defined: -x`:                                                           "",
	} {
		if got := etcdCause([]string{line}); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	journal := "InvocationID=c\nNRestarts=9\n"
	for _, id := range []string{"a", "b", "c"} {
		journal += `{"MESSAGE":"` + id + `","INVOCATION_ID":"` + id + "\"}\n"
	}
	if got := strings.Join(lastStarts(journal, 2), ""); got != "bc" {
		t.Errorf("the last two starts said %q", got)
	}
}

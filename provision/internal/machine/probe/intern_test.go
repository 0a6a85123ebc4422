package probe

import (
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/droverctl/drover/provision/host"
)

func TestHostsShareEqualStrings(t *testing.T) {
	sum := strings.Repeat("a", 64)
	body := "/ca.crt\x00one\n/b.crt\x00other\n" + sum + "  /ca.crt\n/ca.crt\x00two\n=81a4 root:root 8 8.1.1.1 /ca.crt\n"
	var shared interner
	copies := map[*byte]string{}
	for range 2 {
		snap, err := parse(host.Output{Sections: []host.Section{{Name: "files", Body: strings.Clone(body)}}}, &shared, time.Time{})
		if err != nil || snap.Texts["/ca.crt"] != "one\ntwo" || snap.Files["/ca.crt"].SHA256 != "sha256:"+sum {
			t.Fatalf("%+v, %v", snap, err)
		}
		for name, f := range snap.Files {
			for _, s := range []string{name, f.Owner, f.SHA256, snap.Texts[name]} {
				copies[unsafe.StringData(s)] = s
			}
		}
	}
	if len(copies) != 4 {
		t.Errorf("want one copy each of name, owner, digest and text: %v", copies)
	}
}

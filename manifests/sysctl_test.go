package manifests

import (
	"maps"
	"testing"
)

func TestParseSysctls(t *testing.T) {
	values, optional := ParseSysctls("# a = 1\n; b = 2\nvm.swappiness = 1\n-net/ipv4/tcp_rmem=1\t2  3\nvm.swappiness=0\n")
	if want := map[string]string{"vm.swappiness": "0", "net.ipv4.tcp_rmem": "1 2 3"}; !maps.Equal(values, want) {
		t.Errorf("got %q, want %q", values, want)
	}
	if !optional["net.ipv4.tcp_rmem"] || optional["vm.swappiness"] {
		t.Errorf("optional are %v", optional)
	}
}

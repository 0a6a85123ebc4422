package manifests

import (
	"maps"
	"os"
	"strings"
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

// An operator must be able to read that a host will reboot by itself.
func TestGuideNamesSettingsThatReboot(t *testing.T) {
	guide, err := os.ReadFile("../cmd/internal/guide/systems.md")
	file, other := fixed("sysctl.conf", SysctlPath, Reload)
	if err != nil || other != nil {
		t.Fatal(err, other)
	}
	values, _ := ParseSysctls(string(file.Content))
	for key, value := range values {
		if strings.Contains(key, "panic") && value != "0" && !strings.Contains(string(guide), key+" = "+value) {
			t.Errorf("the guide does not tell of %s = %s", key, value)
		}
	}
}

package interference_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/interference"
)

func TestWhichObstaclesHarm(t *testing.T) {
	c := &inventory.Cluster{PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), Calico: inventory.Calico{BlockSize: 26}}
	for line, want := range map[string]string{ // the command of the fix, or "" for what is harmless
		"route blackhole 10.100.2.5 ":                                               "ip route del blackhole 10.100.2.5",
		"route 10.100.2.0/26 via 10.0.0.9 dev eth0 ":                                "ip route del 10.100.2.0/26 via 10.0.0.9 dev eth0",
		"route 10.100.2.0/26 via 10.0.0.9 dev eth0 metric 100":                      "",
		"route 10.100.2.5 dev if12 scope link":                                      "",
		"route 10.100.2.5 dev ifb0 scope link":                                      "ip route del 10.100.2.5 dev ifb0",
		"route blackhole 10.100.0.0/16":                                             "",
		"route blackhole 10.100.2.5 table 77":                                       "",
		"route local 10.100.2.5 dev lo table local proto kernel scope host":         "ip address flush dev lo to 10.100.2.5",
		"route broadcast 10.100.2.255 dev eth1 table local proto kernel scope link": "",
		"rule 9:\tfrom all to 10.100.0.0/16 prohibit":                               "ip rule del pref 9 from all to 10.100.0.0/16 prohibit",
		"rule 9:\tfrom 10.100.2.0/24 blackhole":                                     "ip rule del pref 9 from 10.100.2.0/24 blackhole",
		"rule 40000:\tfrom 10.100.0.0/16 prohibit":                                  "",
		"rule 9:\tfrom 192.0.2.0/24 to 10.100.0.0/16 prohibit":                      "",
		"rule 9:\tfrom all to 10.100.0.0/16 iif eth9 prohibit":                      "",
		"rule 9:\tfrom all to 192.0.2.0/24 prohibit":                                "",
		"rule 2000:\tfrom all lookup [l3mdev-table] unreachable":                    "",
		"forwarding bond0.7":                                                        "sysctl -w net/ipv4/conf/bond0.7/forwarding=1",
		"link cali12":                                                               "ip link set cali12 up",
		"read-only /var/log/pods remount,rw /var":                                   "mount -o remount,rw /var",
		"hidden etcd": "umount /var/lib/etcd",
		"route":       "",
	} {
		var s interference.Settings
		s.Add("obstacle " + line + "\n")
		if got := s.Faults(c); want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.HasSuffix(got[0].Fix, "`"+want+"`")) {
			t.Errorf("%s: %+v, want %q", line, got, want)
		}
	}
}

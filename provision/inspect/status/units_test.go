package status

import (
	"regexp"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
)

// The cause comes first, and only a unit that is at fault, and that no quorum needs, is restarted.
func TestCauseBeforeEffect(t *testing.T) {
	peer := func(from, to string, refused bool) link {
		return link{from, inventory.Host{Name: to}, manifests.EtcdPeerPort, refused}
	}
	for name, c := range map[string]struct {
		masters, silent string
		change          func(*Status)
		first, restarts string
	}{
		"etcd":                          {"up stopped up", "n/drover-haproxy m1/drover-controller m2/kube-apiserver m2/etcd", nil, "m2: etcd.service", "etcd"},
		"an API server":                 {"up up up", "n/drover-haproxy m1/kube-scheduler m3/kube-apiserver", nil, "m3: kube-apiserver.service", "kube-apiserver"},
		"containerd":                    {"up", "n/kube-proxy n/kubelet n/containerd", nil, "n: containerd.service", "containerd"},
		"the only etcd":                 {"stopped", "n/kube-proxy m1/kube-apiserver m1/etcd", nil, "m1: etcd.service", "--no-block etcd"},
		"a member that answers clients": {"up up off", "m1/etcd", nil, "etcd: ", ""},
		"a member that still votes":     {"stopped up off", "m1/etcd", func(s *Status) { s.API.OK = true }, "etcd has lost", ""},
		"pressure":                      {"up", "", func(s *Status) { s.Hosts[0].Node.Pressures = []string{"DiskPressure"} }, "n: the node has DiskPressure", "kubelet"},
		"containerd's database": {"up", "n/kubelet n/containerd", func(s *Status) {
			c := &s.Hosts[0].Components[len(s.Hosts[0].Components)-1]
			c.Trouble, c.Silent = "its database is damaged: invalid database", false
			s.Hosts[0].Certificates = []Expiry{{Name: "kubelet-client", ended: true, kubelet: true}}
		}, "n: containerd.service is active, but its database is damaged", "containerd"},
		"a link": {"up up alone", "m3/kube-apiserver", func(s *Status) {
			s.Etcd.Members[2].Trouble = "has no leader"
			s.noteLinks([]link{peer("m1", "m3", false), peer("m2", "m3", true), peer("m3", "m1", false)})
		}, "m3: it is cut off from m1, m2:", ""},
		"no link, as nothing listens": {"up up stopped", "", func(s *Status) { s.noteLinks([]link{peer("m1", "m3", true)}) }, "etcd: ", ""},
	} {
		s := withMasters(strings.Fields(c.masters)...)
		s.Etcd.OK = strings.Trim(c.masters, "up ") == ""
		s.running.add(harmClients, "`drover status`", "requests fail")
		for i, h := range s.Hosts {
			for word := range strings.FieldsSeq(c.silent) {
				if unit, here := strings.CutPrefix(word, h.Name+"/"); here {
					s.Hosts[i].Components = append(s.Hosts[i].Components, Component{Unit: unit + ".service", State: "active", Trouble: "does not answer", Silent: true})
				}
			}
		}
		if c.change != nil {
			c.change(&s)
		}
		checked(t, s)
		all, restarts := strings.Join(s.findProblems().lines(), "\n"), ""
		for _, m := range regexp.MustCompile("systemctl restart ([^.`]+)").FindAllStringSubmatch(all, -1) {
			restarts += m[1]
		}
		if !strings.HasPrefix(all, c.first) || restarts != c.restarts || strings.Count(all, "cut off") > 1 {
			t.Errorf("%s:\n%s", name, all)
		}
	}
}

package manifests

import "testing"

func TestListsOfFlagsAreAdded(t *testing.T) {
	const plugins, gates = "enable-admission-plugins", "feature-gates"
	ours := args{plugins: "DenyServiceExternalIPs,NodeRestriction", gates: "InitialCorruptCheck=true", "authorization-mode": "Node,RBAC", "cipher-suites": suites}
	for _, test := range []struct {
		extra      args
		flag, want string
	}{
		{nil, plugins, ours[plugins]},
		{args{plugins: "AlwaysPullImages"}, plugins, "DenyServiceExternalIPs,NodeRestriction,AlwaysPullImages"},
		{args{plugins: "NodeRestriction"}, plugins, ours[plugins]},
		{args{plugins: ""}, plugins, ours[plugins]},
		{args{"disable-admission-plugins": "DenyServiceExternalIPs"}, plugins, "NodeRestriction"},
		{args{gates: "LeaseCheckpoint=true"}, gates, "InitialCorruptCheck=true,LeaseCheckpoint=true"},
		{args{gates: "InitialCorruptCheck=false"}, gates, "InitialCorruptCheck=false"},
		{args{"authorization-config": "/etc/a.yaml"}, "authorization-mode", ""},
		{args{"tls-min-version": "TLS1.3"}, "cipher-suites", ""},
	} {
		if got := ours.with(test.extra)[test.flag]; got != test.want {
			t.Errorf("with %v, %s is %q", test.extra, test.flag, got)
		}
	}
}

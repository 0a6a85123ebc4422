package inventory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/guidetest"
)

func TestReferenceOfVersions(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Supported versions and proven upgrades\n\n" +
		"drover supports these minor versions. `drover version` lists them too. With others it works as far as\n" +
		"they behave alike, and an upgrade to one warns of that.\n\n| Component | Minor versions | A new cluster gets |\n|---|---|---|\n")
	s, d := SupportedVersions(), DefaultVersions()
	for _, row := range []struct {
		name, version string
		minors        []string
	}{{"kubernetes", d.Kubernetes, s.Kubernetes}, {"etcd", d.Etcd, s.Etcd}, {"containerd", d.Containerd, s.Containerd}, {"calico", d.Calico, s.Calico}} {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", row.name, strings.Join(row.minors, ", "), row.version)
	}
	b.WriteString("\nA new cluster also gets runc " + d.Runc + ". The defaults are what the lab compiles and runs. In December 2026\n" +
		"there were newer patches: Kubernetes 1.37.4, etcd 3.6.18, containerd 2.3.9 and Calico 3.30.7. The lab\n" +
		"has not run them. To get their fixes, write them into the inventory.\n\n## The makers' support\n\n" +
		"From 90 days before these days on, `drover validate` has a notice for the inventory's versions, and\n" +
		"`drover status` for those that run. It changes no exit code. drover knows no day for other versions.\n\n" +
		"| Component | Minor version | End of support |\n|---|---|---|\n")
	for _, end := range supportEnds() {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", end.component, end.minor, end.day)
	}
	b.WriteString("\n**Calico 3.30 stays the default, although its makers no longer support it.** It is the newest that the\n" +
		"lab has run, and we chose a tested network over an untested one. Its makers tested it with Kubernetes\n" +
		"up to 1.35. You can write a later version; try it on a cluster that you can lose.\n")
	b.WriteString("\n## Proven in the lab\n\n" +
		"`make soak PART=minor` makes each of these upgrades and takes it back, on three masters and two nodes.\n" +
		"Clients behind two simulated BIG-IPs ask all the time, and another writes to the API. No request may\n" +
		"fail, and no write may be lost. The programs are compiled from their releases' sources.\n\n| Component | From | To |\n|---|---|---|\n")
	for _, u := range ProvenUpgrades() {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", u.Component, u.From, u.To)
	}
	b.WriteString("\nNo upgrade to another minor version of Calico has been run.\n\nSee also: [upgrade](upgrade.md)\n")
	guidetest.Page(t, *update, "reference-versions", b.String())
}

package cli

import (
	"regexp"
	"slices"
	"testing"

	"github.com/droverctl/drover/inventory"
)

// checkLike is what the name of a check looks like; checkLine is a line of a report.
var (
	checkLike = regexp.MustCompile(`^[a-z]+(-[a-z]+)+$`)
	checkLine = regexp.MustCompile(`(?m)^(?:PASS|WARN|FAIL) +([a-z0-9-]+)`)
)

// noChecks look like the name of a check in prose, and are something else.
func noChecks() []string {
	return []string{
		"drover-lab", "kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", // programs
		"bash-completion", "ca-certificates", "conntrack-tools", "iptables-nft", "procps-ng", // packages
		"kubelet-client", "kubelet-server", // certificates
		"certificate-allowlist", "maximum-prefix", "node-ttl", "runtime-config", "warning-only", // settings of others
	}
}

// Checks that pages name are there.
func TestNamedChecks(t *testing.T) {
	known := slices.Clone(inventory.PreflightChecks)
	for _, c := range inventory.CapacityChecks() {
		known = append(known, c.ID)
	}
	seen := 0
	for _, d := range documents(t) {
		if isReference(d.name) { // made of the code, and full of other names
			continue
		}
		for _, s := range d.spans() {
			if checkLike.MatchString(s.text) && !slices.Contains(noChecks(), s.text) {
				seen++
				if !slices.Contains(known, s.text) {
					t.Errorf("%s:%d: there is no check `%s`", d.name, s.line, s.text)
				}
			}
		}
		for _, f := range d.fences {
			for _, found := range checkLine.FindAllStringSubmatch(f.code, -1) {
				seen++
				if !slices.Contains(known, found[1]) {
					t.Errorf("%s:%d: there is no check %s", d.name, f.line, found[1])
				}
			}
		}
	}
	if seen < 5 {
		t.Errorf("only %d names of checks found", seen)
	}
}

package catalog

import (
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
)

// ignoreOurs is the parameter with which a firewallchain of the module puppetlabs-firewall spares the cluster's rules.
const ignoreOurs = "ignore => ['cali[-:]', 'KUBE-']"

// firewall returns a conflict if that module purges rules or chains that Calico and the kubelet write.
func (r Resource) firewall(c Claims) []Conflict {
	if purge := r.parameters["purge"]; purge != "true" && purge != "yes" || !slices.Contains(c.Units, manifests.KubeletUnit) {
		return nil
	}
	conflict := func(why, fix string) []Conflict {
		return []Conflict{{What: "the cluster's firewall rules", Resource: r, Why: why, Fix: fix + "; then let the agent run once"}}
	}
	switch name, all := strings.ToLower(r.named("name")), strings.EqualFold(r.Type, "resources"); {
	case all && name == "firewall":
		return conflict("deletes them at each run", "purge chain by chain instead: "+
			"`firewallchain { ['INPUT:filter:IPv4', 'FORWARD:filter:IPv4', 'OUTPUT:filter:IPv4']: purge => true, "+ignoreOurs+" }`")
	case all && name == "firewallchain":
		return conflict("tries to delete their chains at each run", "leave it out on the cluster's hosts, and remove a chain of your own by ensure => absent")
	case !all && r.purgesOurs():
		return conflict("deletes those in that chain at each run", "add `"+ignoreOurs+"` to it")
	}
	return nil
}

// purgesOurs reports whether a firewallchain that purges meets a rule of Calico's or the kubelet's.
func (r Resource) purgesOurs() bool {
	chain, rest, _ := strings.Cut(r.named("name"), ":")
	table, protocol, _ := strings.Cut(rest, ":")
	written := map[string][]string{
		"filter": {"INPUT", "FORWARD", "OUTPUT"}, "nat": {"PREROUTING", "OUTPUT", "POSTROUTING"},
		"mangle": {"PREROUTING", "POSTROUTING"}, "raw": {"PREROUTING", "OUTPUT"},
	}
	if protocol != "IPv4" || r.parameters["ignore_foreign"] == "true" || !slices.Contains(written[table], chain) {
		return false
	}
	// The patterns are held against rules as iptables-save prints them.
	start := "-A " + chain + ` -m comment --comment "cali:0123456789abcdef" `
	rules := []string{start + "-j cali-" + chain}
	switch {
	case chain == "FORWARD":
		rules = append(rules, start+"-m mark --mark 0x10000/0x10000 -j ACCEPT")
	case table == "filter":
		rules = append(rules, "-A "+chain+" -j KUBE-FIREWALL")
	}
	for pattern := range strings.SplitSeq(r.parameters["ignore"], "\n") {
		spares, err := regexp.Compile(pattern)
		if err != nil { // Ruby may understand it
			return false
		}
		if pattern != "" {
			rules = slices.DeleteFunc(rules, spares.MatchString)
		}
	}
	return len(rules) > 0
}

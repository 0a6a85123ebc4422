package simtest

import (
	"maps"
	"strings"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// baselines are the cases of TestBaseline, by the names of their files.
func baselines() map[string]baseline {
	all := map[string]baseline{}
	for _, some := range []map[string]baseline{appliedBaselines(), nodeBaselines(), masterBaselines(), otherBaselines()} {
		maps.Copy(all, some)
	}
	return all
}

func appliedBaselines() map[string]baseline {
	return map[string]baseline{
		"apply-new":         {masters: 1, nodes: 2, bare: true, commands: []string{"plan -o json", "apply --auto-approve"}},
		"apply-new-masters": {masters: 3, nodes: 1, bigIP: true, bare: true, commands: []string{"plan -o json", "apply --auto-approve"}},
		"apply-drift": {masters: 1, nodes: 2, before: drift, commands: []string{
			"check", "plan -o json --out saved.plan", "apply saved.plan", "check"}},
		"apply-setting": {masters: 3, nodes: 1, before: func(f *fleettest.Fleet) {
			withPuppet(f)
			set("kubelet { max_pods = 50 }\n")(f)
		}, commands: []string{"plan -o json", "apply --auto-approve"}},
		"apply-masters": {masters: 1, nodes: 1, before: func(f *fleettest.Fleet) { f.AddMasters(2) }, commands: []string{
			"plan -o json", "apply --auto-approve"}},
		"apply-prune": {masters: 3, nodes: 2, before: runOn("kube-node-2"), commands: []string{
			"plan --prune kube-master-3 --prune kube-node-2 -o json", "apply --prune kube-master-3 --prune kube-node-2 --auto-approve"}},
		"apply-bigip-by-hand": {masters: 1, nodes: 1, before: set(bigIPByHand), commands: []string{
			"plan -o json", "apply --auto-approve"}},
	}
}

func nodeBaselines() map[string]baseline {
	return map[string]baseline{
		"node-add": {masters: 1, nodes: 1, bigIP: true, before: func(f *fleettest.Fleet) { f.Add(1) }, commands: []string{
			"plan -o json", "node add kube-node-2 --auto-approve"}},
		"node-drain": {masters: 1, nodes: 3, before: runOn("kube-node-1", "kube-node-2"), commands: []string{
			"node cordon kube-node-2", "node uncordon kube-node-2", "node drain kube-node-1 --auto-approve"}},
		"node-remove": {masters: 1, nodes: 3, bigIP: true, before: runOn("kube-node-3"), commands: []string{
			"plan --prune kube-node-3 -o json", "node remove kube-node-3 --auto-approve"}},
		"node-remove-unreachable": {masters: 1, nodes: 2, before: func(f *fleettest.Fleet) { f.PowerOff("kube-node-2") }, commands: []string{
			"node remove kube-node-2 --auto-approve", "node remove kube-node-2 --auto-approve --unreachable"}},
		"node-remove-unlisted": {masters: 1, nodes: 2, before: func(f *fleettest.Fleet) { f.DropKnown("kube-node-2") }, commands: []string{
			"plan -o json", "node remove kube-node-2 --auto-approve"}},
		"node-remove-stuck": {masters: 1, nodes: 2, before: func(f *fleettest.Fleet) {
			f.Run(fleettest.Pod{Namespace: "x", Name: "kept", Node: "kube-node-2", Set: "kept", Kept: true})
		}, commands: []string{
			"node remove kube-node-2 --auto-approve --timeout 2s", "node uncordon kube-node-2",
			"node remove kube-node-2 --auto-approve --timeout 2s --if-stuck schedulable"}},
		"node-remove-refused": {masters: 1, nodes: 2, before: func(f *fleettest.Fleet) {
			f.Run(
				fleettest.Pod{Namespace: "big", Name: "a", Node: "kube-node-1", Set: "a", CPU: "3"},
				fleettest.Pod{Namespace: "big", Name: "b", Node: "kube-node-2", Set: "b", CPU: "3"})
			f.Budget("big", "keep", "a", 0)
		}, commands: []string{
			"node drain kube-node-1 --auto-approve", "node remove kube-node-2 --auto-approve", "apply --prune kube-node-2 --auto-approve",
			"node remove kube-master-1 --auto-approve", "node remove kube-node-9 --auto-approve"}},
		"node-replace": {masters: 1, nodes: 3, bigIP: true, before: func(f *fleettest.Fleet) {
			runOn("kube-node-2")(f)
			f.Replace("kube-node-2")
		}, commands: []string{"plan --replace kube-node-2 -o json", "node replace kube-node-2 --auto-approve"}},
		"node-replace-waves": {masters: 1, nodes: 3, before: func(f *fleettest.Fleet) {
			for _, name := range []string{"kube-node-2", "kube-node-3"} {
				f.Run(fleettest.Pod{Namespace: "web", Name: "web-on-" + name, Node: name, Set: "web", CPU: "3"})
				f.Supplant(name, strings.Replace(f.Host(name).Address, "10.64.1.", "10.64.9.", 1))
			}
		}, commands: []string{"plan --replace kube-node-2 --replace kube-node-3 -o json", "node replace kube-node-2 kube-node-3 --auto-approve"}},
	}
}

func masterBaselines() map[string]baseline {
	return map[string]baseline{
		"master-remove": {masters: 3, nodes: 1, bigIP: true, before: runOn("kube-master-1"), commands: []string{
			"plan --prune kube-master-1 -o json", "node remove kube-master-1 --auto-approve"}},
		"master-remove-unreachable": {masters: 3, nodes: 1, before: func(f *fleettest.Fleet) { f.PowerOff("kube-master-3") }, commands: []string{
			"node remove kube-master-2 --auto-approve", "node remove kube-master-3 --auto-approve",
			"node remove kube-master-3 --auto-approve --unreachable"}},
		"master-remove-unlisted": {masters: 3, nodes: 1, before: func(f *fleettest.Fleet) { f.DropKnown("kube-master-3") }, commands: []string{
			"plan -o json", "plan --prune kube-master-3 -o json", "node remove kube-master-3 --auto-approve"}},
		"master-replace": {masters: 3, nodes: 1, bigIP: true, before: func(f *fleettest.Fleet) { f.Replace("kube-master-2") }, commands: []string{
			"apply --auto-approve", "plan --replace kube-master-2 -o json", "node replace kube-master-2 --auto-approve"}},
		"master-replace-elsewhere": {masters: 3, nodes: 1, before: func(f *fleettest.Fleet) {
			f.PowerOffFormer(f.Supplant("kube-master-2", "10.64.9.2"))
		}, commands: []string{"plan --replace kube-master-2 -o json", "node replace kube-master-2 --auto-approve"}},
	}
}

func otherBaselines() map[string]baseline {
	return map[string]baseline{
		"reset": {masters: 3, nodes: 1, bigIP: true, commands: []string{
			"reset kube-node-1 --confirm fleet", "reset kube-master-3 --confirm fleet", "reset --confirm fleet", "reset --confirm fleet"}},
		"no-changes": {masters: 3, nodes: 1, bigIP: true, commands: []string{
			"plan -o json", "apply --auto-approve", "status -o json", "bgp status -o json", "preflight -o json",
			"lock show -o json", "etcd snapshot -o json"}},
	}
}

const bigIPByHand = `bigip "f5-b" {
  peer_address = "10.90.9.6"
  no_password  = true
  wait         = "10s"
}
`

// set changes the inventory.
func set(settings string) func(*fleettest.Fleet) {
	return func(f *fleettest.Fleet) {
		f.Settings = settings
		f.Add(0)
	}
}

// runOn has a pod run on each of these, that can run elsewhere.
func runOn(names ...string) func(*fleettest.Fleet) {
	return func(f *fleettest.Fleet) {
		for _, name := range names {
			f.Run(fleettest.Pod{Namespace: "web", Name: "web-on-" + name, Node: name, Set: "web"})
		}
	}
}

// drift changes a file, a kernel setting and a unit.
func drift(f *fleettest.Fleet) {
	f.Host("kube-node-1").Machine.Edit(func(s *hosttest.State) {
		file := s.Files["/etc/systemd/system/kube-proxy.service"]
		file.Content = "[Service]\n"
		s.Files["/etc/systemd/system/kube-proxy.service"] = file
		s.Sysctls["net.ipv4.ip_forward"] = "0"
	})
	f.Host("kube-master-1").Machine.Edit(func(s *hosttest.State) {
		unit := s.Units["kube-scheduler.service"]
		unit.Active = false
		s.Units["kube-scheduler.service"] = unit
	})
}

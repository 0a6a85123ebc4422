package interference

import (
	_ "embed"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// These scripts define shell functions that print the lines that Settings.Add reads. The functions only read. They
// change variables and options, so they belong in a subshell. All paths begin with $root, which is empty on a host.
var (
	//go:embed dropins.sh
	dropInsScript host.Code
	//go:embed firewall.sh
	firewallScript host.Code
	//go:embed obstacles.sh
	obstaclesScript host.Code
)

// DropInsScript defines drop_ins, which prints each drop-in that replaces ExecStart. It needs Watched.
func DropInsScript() host.Code { return dropInsScript }

// FirewallScript defines find_tools and, to be run after it, drops, which prints each forward chain that drops. It
// needs the pod network in $pods.
func FirewallScript() host.Code { return firewallScript }

// ObstaclesScript defines obstacles, which starts four processes on a host that is well. It needs find_tools, the
// functions felix and no_felix, the pod network in $pods, and in $etcd and $containerd the PIDs of those units if they are active.
func ObstaclesScript() host.Code { return obstaclesScript }

// Watched returns the variable with the units whose drop-ins matter.
func Watched() [2]string { return [2]string{"watched", strings.Join(units(), " ")} }

//go:embed ours.sh
var oursScript host.Code

// OursScript defines the shell function `ours UNIT`. It succeeds if drover has recorded that it started the unit, or
// if the unit's file begins with drover's notice. A copy with another tool's header above the notice is that tool's.
func OursScript() host.Code { return oursScript }

//go:embed chains.sh
var chainsScript host.Code

// ChainsScript defines the shell function without_chains, which tells the cluster's iptables rules from those of others.
func ChainsScript() host.Code { return chainsScript }

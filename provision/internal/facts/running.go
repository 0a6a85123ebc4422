package facts

import (
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/foreign"
	"github.com/droverctl/drover/provision/internal/health"
	"github.com/droverctl/drover/provision/internal/survey"
)

// This file reads what can be wrong on a host although its files are as wanted and its units are active.

// Running is what a host really runs. It is read with Scope.Units; the firewall only if kube-proxy is among them.
type Running struct {
	// Programs has, by unit, the executable of a main process that is not the program that drover installed.
	Programs map[string]string
	// Foreign are the settings of others that get in the way.
	Foreign foreign.Settings
	// Proxy and Calico tell of the rules of kube-proxy and of Calico.
	Proxy, Calico Rules
	// Frozen lists the active units whose main process a signal has stopped.
	Frozen []string
	// Answers has, by unit, what those said that are not well. The probe does not ask them; `drover status` does.
	Answers map[string]health.Answer
	// Vitals has the facts that Scope.Vitals asks for. It is nil without that, or if VitalsErr is set.
	Vitals    *survey.Facts
	VitalsErr error
}

// Rules tells whether a program's firewall rules are in the kernel. It is RulesMissing, or the tool that shows the
// rules, such as "nft". It is empty if the probe could not look, or if the program does not run or has just started.
type Rules string

// RulesMissing means that the program has run for a minute or more, and its rules are not there.
const RulesMissing Rules = "missing"

// Tool returns the program that shows the rules, or "" if they were not seen.
func (r Rules) Tool() string {
	if r == RulesMissing {
		return ""
	}
	return string(r)
}

// running returns the script of the section "running". It needs $units from the section "units".
func (s Scope) running() string {
	firewall := slices.Contains(s.Units, manifests.KubeProxyUnit)
	script := programs + foreign.Script(firewall)
	if firewall {
		script += FindFelix + rules
	}
	if firewall && s.PodNetwork.IsValid() {
		script += foreign.ObstacleScript(s.PodNetwork)
	}
	return "( set +e; root=\n" + script + ") </dev/null 2>/dev/null"
}

// programs prints the active units whose main process is frozen, or not the current program in /opt/drover, and sets $proxy,
// $etcd and $containerd to the PIDs of those units. It starts no process if all are. A file that was replaced under
// its own name is not printed: the probe of the file tells whether it is intact.
const programs = `gap='

'; rest=$units$gap proxy= etcd= containerd=
while [ "$rest" ]; do
id= pid=0 state=
for w in ${rest%%"$gap"*}; do
case $w in Id=*) id=${w#Id=} ;; MainPID=*) pid=${w#MainPID=} ;; ActiveState=*) state=${w#ActiveState=} ;; esac
done
rest=${rest#*"$gap"}
n=${id%.service}
[ "$state" = active ] && read -r stat <"$root/proc/$pid/stat" && case $stat in *') T '*) echo "frozen $id" ;; esac
[ "$state" = active ] && [ "$pid" != 0 ] && for f in "$root/opt/drover/$n/current/$n" "$root/opt/drover/$n/current/bin/$n"; do
case $n in kube-proxy) proxy=$pid ;; etcd) etcd=$pid ;; containerd) containerd=$pid ;; esac
[ -f "$f" ] && ! [ "$root/proc/$pid/exe" -ef "$f" ] && is=$(readlink "$root/proc/$pid/exe") && f=$(readlink -f "$f") || continue
[ "${is% (deleted)}" = "$f" ] || printf '%s\n' "program $id $is"
done
done
`

// FindFelix defines a shell function that prints the PID of Felix, the part of calico-node that writes Calico's
// rules. Any pod may give a process that name, so it must be in the host's network namespace. Paths begin with $root.
const FindFelix = `felix() {
for d in $(grep -lsx calico-node "$root"/proc/[0-9]*/comm); do
d=${d%/comm}
[ "$(tr '\0' ' ' <"$d/cmdline")" = 'calico-node -felix ' ] && [ "$d/ns/net" -ef "$root/proc/self/ns/net" ] && echo "${d##*/}" && return
done
return 1
}
`

// rules prints whether the rules of kube-proxy and Calico are there. For each it lists one short chain, from which
// all other rules are reached. A failure other than "no such chain" proves nothing. Neither do rules that are absent in
// the first minute of a process, which has to read the API first. /proc/PID/stat has the start in hundredths of a second.
const rules = `look() {
out=$(ask "$@") && return
case $(timeout 5 "$@" 2>&1) in 'Error: No such file or directory'*) out= ;; *) return 1 ;; esac
}
settled() {
read -r up _ <"$root/proc/uptime" && read -r stat <"$root/proc/$1/stat" || return 1
set -- ${stat##*) }
[ $((${up%.*} - ${20} / 100)) -ge 60 ]
}
proxy_rules() {
tool= mode=
while read -r k v; do [ "$k" = mode: ] && mode=$v; done <"$root` + manifests.KubeProxyConfigPath + `"
case $mode in
nftables) tool=nft; look nft -t list chain ip kube-proxy nat-prerouting ;;
iptables | ipvs) tool=iptables; look iptables -w 2 -t nat -S PREROUTING ;;
*) false ;;
esac || return
case $out in *'jump services'* | *KUBE-SERVICES*) echo "proxy $tool" ;; *) settled "$proxy" && echo 'proxy missing' ;; esac
}
calico_rules() {
for x in ${nft:+nft} $xt; do
if [ "$x" = nft ]; then look nft -t list chain ip filter FORWARD; else look "$x" -w 2 -S FORWARD; fi || { blind=yes; continue; }
case $out in *cali-*) echo "calico $x"; return ;; esac
done
[ "$nft" ] && { look nft -t list chain ip calico filter-FORWARD && [ -z "$out" ] || return; }
[ -z "$blind" ] && pid=$(felix) && settled "$pid" && echo 'calico missing'
}
[ "$proxy" ] && proxy_rules
calico_rules
`

// running parses the section "running". It has two lines on a host that is well.
func (s *parser) running(body string) {
	r := &s.Running
	for line := range strings.Lines(body) {
		switch kind, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); kind {
		case "proxy":
			r.Proxy = Rules(s.intern(rest))
		case "calico":
			r.Calico = Rules(s.intern(rest))
		case "frozen":
			r.Frozen = append(r.Frozen, s.intern(rest))
		case "program":
			if r.Programs == nil {
				r.Programs = map[string]string{}
			}
			unit, program, _ := strings.Cut(s.intern(rest), " ")
			r.Programs[unit] = program
		default:
			r.Foreign.Add(line)
		}
	}
}

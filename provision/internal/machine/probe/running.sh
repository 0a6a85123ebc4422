# shellcheck disable=SC3013

# programs prints the active units whose main process is frozen, or not the current program in /opt/drover, and sets $proxy,
# $etcd and $containerd to the PIDs of those units. It starts no process if all are. A file that was replaced under
# its own name is not printed: the probe of the file tells whether it is intact.
programs() {
  gap='

'
  rest=$shown$gap proxy='' etcd='' containerd=''
  while [ "$rest" ]; do
    id='' pid=0 state=''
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
}

section_running() (
  programs
  drop_ins
  host_services
  [ "$firewall" ] || exit
  find_tools
  drops
  rules
  [ -z "$pods" ] || obstacles
) </dev/null 2>/dev/null

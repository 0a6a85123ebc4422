# Who listens for TCP connections, as lines that ParseListeners reads.
first() { line=; [ -r "$1" ] && IFS= read -r line <"$1"; } # its first line, without a fork
listeners() {
  held=' ' newline='
'
  for f in /proc/net/tcp /proc/net/tcp6; do
    [ -r "$f" ] || continue
    # shellcheck disable=SC2046
    set -- $(listening "$f")
    while [ $# -gt 0 ]; do
      echo "socket $1 $2"
      held="$held$1 "
      shift 2
    done
  done
  # Who holds them. A program ends between two looks now and then: no matter.
  find /proc/[0-9]*/fd -maxdepth 1 -lname 'socket:*' -printf '%h %l\n' 2>/dev/null | while read -r fd socket; do
    inode=${socket#*\[}; inode=${inode%\]}
    case $held in *" $inode "*) ;; *) continue ;; esac
    p=${fd%/fd}
    group= pod=
    while IFS= read -r l; do
      # systemd keeps its units in one of the two; in the other everything is in /.
      case $l in *:name=systemd:/ | 0::/) ;; *:name=systemd:*) group=${l##*:} ;; 0::*) group=${group:-${l#0::}} ;; esac
      case $l in *kubepods*) pod=yes ;; esac
    done 2>/dev/null <"$p/cgroup"
    first "$p/comm" 2>/dev/null
    exe=$(readlink "$p/exe" 2>/dev/null)
    printf 'holder %s %s %s %s\t%s\t%s\n' "$inode" "${p#/proc/}" "${group:-/}" "${pod:-no}" "${exe%%"$newline"*}" "$line"
  done
}

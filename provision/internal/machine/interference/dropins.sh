# drop_ins prints the drop-ins of the units in $watched that set ExecStart. It reads systemd's directories and does not
# ask systemd, which knows nothing of drop-ins of a unit that is not installed yet, or that are newer than its last
# reload. As in systemd, a file hides those of the same name in later directories. Without drop-ins it starts no
# process.
drop_ins() {
  for u in $watched; do
    set --; seen=/
    for n in "$u" "${u%%-*}-.service" service; do
      for d in etc/systemd/system.control run/systemd/system.control etc/systemd/system run/systemd/system run/systemd/generator usr/local/lib/systemd/system usr/lib/systemd/system lib/systemd/system; do
        [ -d "$root/$d/$n.d" ] || continue
        for f in "$root/$d/$n.d"/*.conf; do
          case $seen in */"${f##*/}"/*) continue ;; esac
          seen=$seen${f##*/}/
          [ -f "$f" ] && set -- "$@" "$f"
        done
      done
    done
    [ $# -eq 0 ] || grep -lsE '^[[:space:]]*ExecStart[[:space:]]*=' "$@" | while IFS= read -r f; do printf '%s\n' "drop-in $u $f"; done
  done
}

# shellcheck disable=SC2013

section_units() {
  by_lines
  # shellcheck disable=SC2086
  shown=$(systemctl show --property=Id,LoadState,ActiveState,SubState,UnitFileState,NeedDaemonReload,FragmentPath,MainPID,NRestarts -- $units) ||
    echo "${marker}trouble systemd does not tell of its units: $(systemctl show --property=Version 2>&1 >/dev/null)"
  printf '%s\n' "$shown"
}

# Lists the units whose main process has an HTTP proxy in its environment, but would get none after a restart, neither
# from the unit nor from systemd. Units with a drop-in that may set the environment in other ways are skipped. Only
# names are printed, because the address of a proxy may contain a password. Without any proxy it costs a single grep.
section_proxies() {
  id='' pid='' of='' all='' any='(https?|all)_proxy=[^ ]'
  set --
  for w in $shown; do
    case $w in Id=*.scope) ;; Id=*) id=${w#Id=} ;; MainPID=*) pid=${w#MainPID=} ;; esac
    [ "$id" ] && [ "$pid" ] || continue
    [ "$pid" = 0 ] || { set -- "$@" "/proc/$pid/environ"; of="$of /proc/$pid/environ=$id "; }
    id='' pid=''
  done
  [ $# -eq 0 ] || for f in $(grep -lzsEi "^$any" "$@"); do
    u=${of#* "$f="}; u=${u%% *}
    given=$(systemctl show --property=Environment --value "$u") || continue
    case $given in
      *'HTTP_PROXY= HTTPS_PROXY= ALL_PROXY= '*'http_proxy= https_proxy= all_proxy= '*) ;;
      *) [ "$all" ] || all=$(systemctl show-environment) || continue; given="$given $all" ;;
    esac
    printf '%s\n' "$given" | grep -qEi "$any" && continue
    more=$(systemctl show --property=DropInPaths --value "$u") || continue
    # shellcheck disable=SC2086
    grep -qsE '^[[:space:]]*(EnvironmentFile|PassEnvironment|ExecStart)[[:space:]]*=' /dev/null $more || echo "$u"
  done
}

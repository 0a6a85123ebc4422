# Starts or restarts $unit, and notes in $record that it has with these $inputs.
set -e
systemctl enable --quiet --no-reload "$unit"
# A daemon-reload takes most of a second. It is only run if systemd asks for it, or still considers the unit disabled.
case "$(systemctl show --property=NeedDaemonReload,UnitFileState "$unit")" in
*NeedDaemonReload=yes* | *UnitFileState=disabled*) systemctl daemon-reload ;;
esac

# Nothing is written until the InvocationID has changed, because the old process may still be running.
note_begun() {
  now=$(systemctl show --property=InvocationID "$unit")
  if [ "$now" != "$was" ]; then
    umask 022
    mkdir -p "${record%/*}"
    echo "$begun$now $inputs" >"$record"
  fi
}
if [ "$begun" ]; then
  was=$(systemctl show --property=InvocationID "$unit")
  if [ "$keep" ] && [ "$(cat "$record" 2>/dev/null)" = "$begun$was $inputs" ] && [ "$(systemctl is-active "$unit")" = active ]; then
    echo kept
    return
  fi
  # If the script is terminated while systemctl waits, systemd continues the start.
  trap note_begun EXIT
  trap 'exit 143' TERM
fi

systemctl reset-failed "$unit" 2>/dev/null || :
[ -z "$prepare" ] || sh -ec "$prepare"
systemctl "$verb" "$unit"
[ -z "$smoke_test" ] || sh -ec "$smoke_test"

# A unit that needs no further checks is recorded at once. If a power failure loses the record, it is restarted once
# more. is-active --quiet would also accept a unit that is reloading.
if [ -z "$checked_later" ] && [ "$(systemctl is-active "$unit")" = active ]; then
  umask 022
  mkdir -p "${record%/*}"
  echo "$inputs" >"$record.new"
  mv -f "$record.new" "$record"
  echo noted
fi
if [ "$begun" ]; then
  note_begun
  trap - EXIT TERM
fi

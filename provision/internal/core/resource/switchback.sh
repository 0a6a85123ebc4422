# Switches $programs to their previous versions, prints those, and restarts $unit. Without any it changes nothing.
set -eu
back=
for program in $programs; do
  cd "$top/$program"
  if [ -L previous ]; then
    mv -fT previous current 2>/dev/null || { [ -L current ]; rm -f current; mv -T previous current; }
    back="$back $program $(readlink current)"
  fi
done
if [ -n "$back" ]; then
  systemctl daemon-reload
  systemctl reset-failed "$unit" 2>/dev/null || :
  echo "${back# }"
  systemctl restart "$unit"
fi

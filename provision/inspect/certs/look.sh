echo
for f in $paths; do
  [ -e "$root$f" ] || continue
  if [ -L "$root$f" ]; then echo "${marker}link $f"; else echo "${marker}file $f"; fi
  certificates "$root$f" || exit
  echo
done
for f in $keys; do [ ! -s "$root$f" ] || echo "${marker}key $f"; done
for u in $units; do
  state=$(systemctl show --property=ActiveState --value "$u") || exit
  [ "$state" != active ] || echo "${marker}running $u"
done
echo "${marker}end"

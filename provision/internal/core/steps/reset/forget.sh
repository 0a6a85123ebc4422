# Erases all directories but the first, and removes that if it is empty then.
top=$1; shift
for d; do erase "$d"; done
[ -z "$(there "$@" | left)" ] || exit 1
rmdir -- "$top" 2>/dev/null
exit 0

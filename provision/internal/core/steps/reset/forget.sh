# Removes all directories but the first, and that if it is empty then.
top=$1; shift
rm -rf -- "$@" || exit
rmdir -- "$top" 2>/dev/null
exit 0

# Prints the bytes in each path after the second argument. With a unit, it does so only while that has a file open
# below $open.
unit=$1 open=$2; shift 2
if [ "$unit" ]; then
  pid=$(systemctl show --property=MainPID --value "$unit")
  case $(readlink "/proc/$pid/fd/"*) in *"$open"/*) ;; *) exit 0 ;; esac
fi
du -sb -- "$@" 2>/dev/null

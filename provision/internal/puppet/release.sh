disabled=$1 run=$2 note=$3
# first FILE: its first line. One that is there and cannot be read may be this run's.
first() { line=; [ ! -e "$1" ] || line=$(head -n 1 -- "$1") || [ ! -e "$1" ] || exit 74; }
first "$disabled"
case $line in *:"\"drover run $run:"*) rm -f -- "$disabled" || exit ;; esac
first "$note"
if [ "$line" = "run=$run" ]; then rm -f -- "$note" || exit; fi
systemctl stop "drover-puppet-$run.timer" >/dev/null 2>&1
rmdir -- "${note%/*}" 2>/dev/null
exit 0

d=${0%/*}
{ { /bin/sh "$d/command" 3>&-; echo $? >"$d/exit"; } 2>&1 >&3 | tail -c 65536 >"$d/stderr"; } 3>&1 | tail -c 65536 >"$d/stdout"

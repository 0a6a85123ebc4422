tail -c "+$2" -- "$1" | head -c "$3"

text=$(journalctl --no-pager --utc --no-hostname -o short-iso-precise -n "$entries" -u "$unit") || exit
printf '%s\n' "$text" | tail -c "$bytes"

# Prints the invocation ID of $unit, which identifies its current start, its restart count, its last journal entries as
# JSON, and the host's listening sockets.
echo; echo "${marker}journal"
systemctl show --property=InvocationID,NRestarts "$unit"
journalctl --no-pager --all -o json --output-fields=MESSAGE,INVOCATION_ID,_SYSTEMD_INVOCATION_ID -n "$entries" -u "$unit" 2>&1
echo; echo "${marker}listeners"
listeners
echo; echo "${marker}end"

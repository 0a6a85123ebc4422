# Stops the listener, and prints whether it still ran.
systemctl is-active "$unit.service"
systemctl stop "$unit.service" 2>/dev/null || :

systemctl show --property=NRestarts,ExecMainStartTimestampMonotonic "$1"
read -r up _ </proc/uptime
echo "uptime=$up"

# Stops serving, and deletes the copies.
systemctl stop "$unit.service" 2>/dev/null
rm -rf "$copies"
rmdir "$dir" 2>/dev/null || :

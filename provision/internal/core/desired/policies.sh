# Stops $unit and deletes a state file if that records a policy other than the wanted one. Each line of $policies has
# a file and the text that it must contain.
set -f; IFS='
'
for line in $policies; do
  file=${line%% *}
  if [ -e "$file" ] && ! grep -qiF "${line#* }" "$file"; then systemctl stop "$unit"; rm -f "$file"; fi
done

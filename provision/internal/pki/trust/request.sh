print_files
# $signatures has three words for each: its section, the file of the key, and what to sign, in base64.
# shellcheck disable=SC2086
set -- $signatures
while [ $# -ge 3 ]; do
  echo "$marker$1"
  echo "$3" | base64 -d | openssl dgst -sha256 -sign "$2" 2>/dev/null | base64
  shift 3
done
echo "${marker}end"

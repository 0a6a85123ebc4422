# shellcheck disable=SC2317 # sections are called by name

# by_lines splits variables at newlines alone, until by_words.
by_lines() { set -f; IFS='
'; }
by_words() { set +f; unset IFS; }

# Not the shell's read: some shells read byte by byte, and then get only the first byte of these kernel files.
section_values() {
  by_lines
  # shellcheck disable=SC2086
  head -v -n 1 -- $values 2>/dev/null
  echo; grep -so -e '--node-ip=[0-9a-f.:]*' "$kubelet_unit"
}
section_certificates() { by_lines; for p in $pairs; do [ -f "$p" ] || continue; echo ">$p"; certificates "$p"; done; }
section_commands() { by_lines; for c in $commands; do command -v "$c" >/dev/null 2>&1 && echo "$c"; done; }
section_vitals() { (eval "$vitals") </dev/null 2>/dev/null; }

cd / || exit # find fails in an unreadable working directory
[ -z "$nested" ] || (eval "$nested")
echo # that script may have printed an incomplete line
by_words
for section in $sections; do
  echo "$marker$section"
  "section_$section"
  by_words
done
echo "${marker}end"
exit 0

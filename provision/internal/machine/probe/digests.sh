section_digests() {
  by_lines
  set --
  for p in $digested; do { [ -e "$p" ] || [ -L "$p" ]; } && set -- "$@" "$p"; done
  [ $# -eq 0 ] || find "$@" ! -path '*
*' -type f -exec sha256sum {} +
  [ $? -le 1 ] || echo "${marker}trouble find did not come to its end"
}

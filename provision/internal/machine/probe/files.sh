section_files() {
  by_lines
  format='=%f %U:%G %s %s.%Y.%Z.%i %n'
  set --
  for p in $paths; do [ -d "$p" ] && [ ! -L "$p" ] && set -- "$@" "$p"; done
  [ $# -eq 0 ] || stat -c "$format" -- "$@"
  # shellcheck disable=SC2086
  set -- $trees
  for p in $paths; do { [ -L "$p" ] || [ ! -d "$p" ]; } && set -- "$@" "$p"; done
  said=
  [ $# -eq 0 ] || { said=$(find "$@" ! -path '*
*' -exec stat -c "$format" {} + \( -type l -printf '>%p\0%l\n' -o -type f -size "-${digest_kib}k" -exec sha256sum {} + -size -64k \
    \( \( -name '*.crt' -o -name '*.drover' -o -name haproxy.cfg -o -name drover.json -o -name drover-controller.service \) -exec grep -aHZ '' {} + \
    -o -name hosts.toml -exec grep -aHZo -m 1 'Written by drover' {} + \) \) 2>&1 >&3 3>&-); } 3>&1
  [ $? -le 1 ] || said="$said
find did not come to its end"
  for l in $said; do
    case $l in
    *'No such file or directory'* | *'Not a directory'*) continue ;;
    grep:*.drover:*) ;;
    grep:* | sha256sum:*) continue ;;
    esac
    echo "${marker}trouble $l"
  done
}

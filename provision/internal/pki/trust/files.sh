# print_files prints each of $files as a section, which is empty if the file does not exist.
print_files() {
  echo
  for f in $files; do
    echo "$marker$f"
    [ ! -f "$f" ] || cat "$f"
    echo
  done
}

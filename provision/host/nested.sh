run_nested() {
  echo; echo '@@drover-nested@@ stdout'
  { nested_stderr=$( (eval "$nested") 2>&1 >&3 3>&- </dev/null); nested_exit=$?; } 3>&1
  echo; echo "@@drover-nested@@ stderr $nested_exit"
  printf %s "$nested_stderr"
  echo; echo '@@drover-nested@@ end'
}

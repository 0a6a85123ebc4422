limit=$1; shift
for f; do echo '@@drover-contents@@ file'; [ ! -f "$f" ] || head -c "$limit" -- "$f" | base64; done
echo '@@drover-contents@@ end'

echo "@@drover-removal@@ running"
case $(systemctl is-active "$1") in inactive | failed | unknown) ;; *) echo "its kubelet" ;; esac
n=0
for c in /proc/[0-9]*/cgroup; do
	if grep -qs kubepods "$c"; then n=$((n + 1)); fi
done
if [ "$n" -gt 0 ]; then echo "$n processes of pods"; fi
echo "@@drover-removal@@ end"

echo "@@drover-pods@@ pods"
for d in /var/log/pods/*_*_*; do
	[ ! -d "/var/lib/kubelet/pods/${d##*_}" ] || echo "${d##*/}"
done
echo "@@drover-pods@@ end"

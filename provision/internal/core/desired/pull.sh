ctr=$1 hosts=$2; shift 2
for image; do
	"$ctr" --namespace k8s.io images pull --hosts-dir "$hosts" "$image" >/dev/null || exit 1
done

set -e
ln -sfn "$3" "$5"
ln -sfn "$4" "$6"
rm -f -- "$2"
systemctl try-restart "$1"
systemctl try-restart kube-proxy.service 2>/dev/null || :

section() { echo; echo "$marker$1"; } # a file's last line may lack its end
storage() {
  section disks
  for p in / /var /opt /var/lib/etcd /var/lib/kubelet /var/lib/containerd; do
    d=$p # or what it will be made in
    while [ ! -e "$d" ]; do d=${d%/*}; d=${d:-/}; done
    df -k --output=source,fstype,size,avail,itotal,iavail,target "$d" 2>/dev/null | while read -r l; do
      case $l in Filesystem*) ;; *) echo "$p $l" ;; esac
    done
  done
  section readonly
  for p in /etc /etc/systemd/system /opt /var/lib /var/log /run; do
    if [ -d "$p" ] && [ ! -w "$p" ]; then echo "$p"; fi
  done
}

# Puts $image into containerd, from $archive or else from its registry, or with $release only unpins it. The kubelet's
# garbage collection spares an image that is pinned. $record lists those, and is written last.
set -eu
images() { "$ctr" --namespace k8s.io images "$@" >/dev/null; }
pinned=io.cri-containerd.pinned
if [ "$release" ]; then
  there=$("$ctr" --namespace k8s.io images list --quiet)
  for one in "$name" $aliases; do
    if printf '%s\n' "$there" | grep -qxF -e "$one"; then images label "$one" "$pinned=released"; fi
  done
  grep -vxF -e "$image" "$record" >"$record.new" || [ $? = 1 ]
  mv "$record.new" "$record"
else
  if [ "$archive" ]; then
    images import "$archive" || { rm -f "$archive"; exit 1; }
    rm "$archive"
  else
    images pull --hosts-dir "$hosts" "$name"
  fi
  images label "$name" "$pinned=pinned"
  for alias in $aliases; do images tag --force "$name" "$alias"; done
  echo "$image" >>"$record"
fi

# Fails if the CRI plugin, which the kubelet needs, did not load: containerd keeps running when a plugin fails, for
# example because of invalid settings. If the plugin's state cannot be queried, the kubelet will report any problem.
if cri=$("$ctr" --timeout $((10 * ${DROVER_FACTOR:-1}))s plugins ls --detailed id==cri 2>/dev/null); then
  why=$(printf '%s\n' "$cri" | sed -n 's/^ *Message: *//p')
  [ "$cri" ] || why='it is disabled'
  [ -z "$why" ] || { printf '%s\n' "containerd runs, but the kubelet cannot use it, because its CRI plugin did not load: $why" "  $fix" >&2; exit 1; }
fi

# shellcheck disable=SC2013,SC3013

# felix prints the PID of Felix, the part of calico-node that writes Calico's rules. Any pod may give a process that
# name, so it must be in the host's network namespace.
felix() {
  for d in $(grep -lsx calico-node "$root"/proc/[0-9]*/comm); do
    d=${d%/comm}
    [ "$(tr '\0' ' ' <"$d/cmdline")" = 'calico-node -felix ' ] && [ "$d/ns/net" -ef "$root/proc/self/ns/net" ] && echo "${d##*/}" && return
  done
  return 1
}

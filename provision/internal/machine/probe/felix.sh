# shellcheck disable=SC2013,SC3013

# felix prints the PID of Felix, the part of calico-node that writes Calico's rules. Any pod may give a process that
# name, so it must be in the host's network namespace.
# From Calico 3.33 on, the program is named calico.
felix() {
  for d in $(grep -lsx -e calico-node -e calico "$root"/proc/[0-9]*/comm); do
    d=${d%/comm}
    case /$(tr '\0' ' ' <"$d/cmdline") in */'calico-node -felix ' | */'calico component felix ') ;; *) continue ;; esac
    [ "$d/ns/net" -ef "$root/proc/self/ns/net" ] && echo "${d##*/}" && return
  done
  return 1
}

# pinned_felix prints that PID if Felix was started with the nft backend.
pinned_felix() { pid=$(felix) && grep -qzsx FELIX_IPTABLESBACKEND=NFT "$root/proc/$pid/environ" && echo "$pid"; }

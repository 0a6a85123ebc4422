# shellcheck disable=SC2013,SC3013

# bird prints the BGP sessions of BIRD, Calico's BGP daemon. The client, birdcl, exists only in the calico-node
# container, so it finds the bird process and enters its file system. This needs neither the API nor the container
# runtime, which may be broken. It uses nsenter because chroot differs between distributions. -r makes birdcl read-only.
#
# Running a container's binary is a risk, since any pod may name a process bird. The process must therefore be
# in the host's network namespace, which rules out unprivileged pods. In addition, birdcl runs as an
# unprivileged user in the group of BIRD's socket, so that it cannot escape from the container.
bird() {
  for d in $(grep -lsx bird /proc/[0-9]*/comm); do
    d=${d%/comm}
    case $(tr '\0' ' ' 2>/dev/null <"$d/cmdline") in
    "bird "*"-s /var/run/calico/bird.ctl "*)
      [ "$d/ns/net" -ef /proc/self/ns/net ] || continue
      timeout $((5 * ${DROVER_FACTOR:-1})) nsenter --mount="$d/ns/mnt" --root="$d/root" --wd="$d/root" --setgid=0 --setuid=65534 birdcl -r -s /var/run/calico/bird.ctl show protocols all </dev/null
      return ;;
    esac
  done
  echo "no BIRD of Calico's runs" >&2
  return 1
}
section_bird() { bird 2>&1 || echo "exit code $?"; }

package facts

import (
	"context"

	"github.com/droverctl/drover/provision/host"
)

// askBIRD defines a shell function that prints the BGP sessions of BIRD, Calico's BGP daemon. The client,
// birdcl, exists only in the calico-node container, so the function finds the bird process and enters its file
// system. This needs neither the API nor the container runtime, which may be broken. It uses nsenter because
// chroot differs between distributions. The flag -r makes birdcl read-only.
//
// Running a container's binary is a risk, since any pod may name a process bird. The process must therefore be
// in the host's network namespace, which rules out unprivileged pods. In addition, birdcl runs as an
// unprivileged user in the group of BIRD's socket, so that it cannot escape from the container.
const askBIRD = `bird() {
  for d in $(grep -lsx bird /proc/[0-9]*/comm); do
    d=${d%/comm}
    case $(tr '\0' ' ' 2>/dev/null <"$d/cmdline") in
    "bird "*"-s /var/run/calico/bird.ctl "*)
      [ "$d/ns/net" -ef /proc/self/ns/net ] || continue
      timeout 5 nsenter --mount="$d/ns/mnt" --root="$d/root" --wd="$d/root" --setgid=0 --setuid=65534 birdcl -r -s /var/run/calico/bird.ctl show protocols all </dev/null
      return ;;
    esac
  done
  echo "` + noBIRD + `" >&2
  return 1
}
`

// noBIRD is what askBIRD prints if it finds no BIRD process.
const noBIRD = "no BIRD of Calico's runs"

// BIRD returns the output of `birdcl show protocols all` on a host: the state of its BGP sessions.
func BIRD(ctx context.Context, h host.Reader) (string, error) {
	script := host.Script{Text: host.Header("bird") + askBIRD + "bird\n"}
	return host.Query(ctx, h, "query BIRD's sessions", script.Cmd(), func(res host.Result) (string, error) {
		return string(res.Stdout), res.Err()
	})
}

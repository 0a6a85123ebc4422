# The one way in which a reset deletes a directory. One that our programs have made goes with all that is in it. One
# that the operator has placed, as a link or a mount, may be shared: only names of our programs' forms go from it.

# forms_of DIR sets $forms to the patterns of the names that our programs use in it.
forms_of() {
  d4='[0-9][0-9][0-9][0-9]' x4='[0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
  x16=$x4$x4$x4$x4 uid=$x4$x4-$x4-$x4-$x4-$x4$x4$x4 taken="etcd-$d4${d4}T${d4}[0-9][0-9].[0-9][0-9][0-9]Z"
  case $1 in
  /var/log/containers) forms="*_*_*-$x16$x16$x16$x16.log" ;;
  /var/log/pods) forms="*_*_$uid *_*_$x16$x16" ;; # a static pod has a hash
  /var/log/calico) forms=cni ;;
  /var/log/calico/cni) forms="cni.log cni-$d4-*.log" ;;
  /var/log/kubernetes/audit) forms="audit.log audit-$d4-*T*.log audit-$d4-*T*.log.gz" ;;
  /var/lib/calico) forms='nodename mtu' ;;
  /var/lib/kubelet/pods) forms="$uid $x16$x16" ;;
  /var/lib/kubelet/pki) forms='kubelet-client-*.pem kubelet-server-*.pem kubelet-client.key.tmp kubelet.crt kubelet.key issuer.drover' ;;
  /var/lib/kubelet/plugins) forms='kubernetes.io *.csi.* csi.*.*' ;; # and CSI drivers, by their usual names
  /var/lib/kubelet/plugins_registry) forms='*-reg.sock' ;;
  /var/lib/kubelet/device-plugins) forms='kubelet.sock kubelet_internal_checkpoint' ;;
  /var/lib/kubelet/pod-resources | /var/lib/kubelet/pods-api) forms='kubelet.sock pods-api.sock' ;;
  /var/lib/kubelet/checkpoints) forms='checkpoint-*_*.tar' ;;
  /var/lib/kubelet/image_manager) forms='pulling pulled' ;;
  /var/lib/containerd/*/*) forms= ;;
  /var/lib/containerd/io.containerd.content.*) forms='blobs ingest' ;;
  /var/lib/containerd/io.containerd.metadata.*) forms=meta.db ;;
  /var/lib/containerd/io.containerd.snapshotter.*) forms='snapshots metadata.db' ;;
  /var/lib/etcd/member) forms='snap wal' ;;
  /var/lib/etcd/member/snap) forms="db db.tmp* tmp[0-9]*[0-9] $x16-$x16.snap $x16.snap.db" ;;
  /var/lib/etcd/member/wal) forms="$x16-$x16.wal $x16-$x16.wal.broken [01].tmp" ;;
  /var/lib/drover/etcd-snapshots) forms="$taken.db .$taken.* .timer-$taken.db backup before-upgrade dropped" ;;
  /var/lib/drover/etcd-snapshots/*) forms="$taken.db $taken.tar.age .$taken.*" ;;
  /var/lib/drover/lock) forms='[0-9]*.drover .draft.*' ;;
  /var/lib/drover/epoch) forms='[0-9] [0-9]*[0-9] [0-9]*.alone' ;;
  /var/lib/drover/history) forms='runs.jsonl .runs.*' ;;
  *) forms= ;;
  esac
}

# there PATH… prints those that exist.
there() { for p; do if [ -e "$p" ] || [ -L "$p" ]; then printf '%s\n' "$p"; fi; done; }

# named DIR: how the kernel names a directory, which may be a link to another disk, in its list
# of mounts.
named() { at=$(readlink -f -- "$1") && printf '%s\n' "$at" | sed 's/\\/\\134/g; s/ /\\040/g; s/	/\\011/g'; }

# below DIR: what is mounted within it, the innermost first, by the kernel's names. It fails where
# that cannot be told.
below() {
  dir=$(named "$1") || return
  while read -r _ at _; do case $at in "$dir"/*) printf '%s\n' "$at" ;; esac; done </proc/self/mounts | sort -r
}

# placed PATH: it is a directory that is a link, or where something is mounted.
placed() { [ -d "$1" ] && { [ -L "$1" ] || cut -d' ' -f2 /proc/self/mounts | grep -qxF -e "$(named "$1")"; }; }

# shared PATH: the operator has placed it or a part of it. If its name could be anyone's, its parent counts too.
shared() {
  [ -d "$1" ] && case $1 in
  /var/lib/kubelet/*/*) placed "$1" ;;
  /var/lib/drover/etcd-snapshots/* | /var/lib/etcd/member/* | /var/log/calico/*) true ;; # only a shared parent leads here
  /var/lib/drover/etcd-snapshots) placed "$1" || placed "${1%/*}" || placed "$1/backup" || placed "$1/before-upgrade" || placed "$1/dropped" ;;
  /var/lib/kubelet/* | /var/lib/drover/* | /var/log/kubernetes/*) placed "$1" || placed "${1%/*}" ;;
  /var/lib/etcd/member) placed "$1" || placed "$1/wal" || placed "$1/snap" ;;
  *) placed "$1" ;;
  esac
}

# enter DIR changes to it name by name. It fails at a link in a directory that another user can write, also at one that
# appears meanwhile.
enter() {
  rest=$1 links=0
  cd / || return
  while [ "$rest" ]; do
    name=${rest%%/*} from=${PWD%/}
    rest=${rest#"$name"}; rest=${rest#/}
    if [ -L "./$name" ]; then
      [ $((links += 1)) -le 40 ] && [ "$(find . -maxdepth 0 -uid 0 ! -perm /022)" ] && to=$(readlink "./$name") || return 1
      case $to in /*) cd / || return ;; esac
      rest=$to/$rest
    else
      cd -P "./$name" 2>/dev/null || return
      case $name in '' | . | ..) ;; *) [ "$PWD" = "$from/$name" ] || return ;; esac
    fi
  done
}

# parts PATH prints what of it is ours to delete. A name that ends in / is a directory that goes only if it is empty then.
parts() (
  if ! shared "$1"; then
    (enter "${1%/*}") && there "$1"
  elif (enter "$1"); then
    forms_of "$1"
    # shellcheck disable=SC2086
    { set -f; set -- "$1" $forms; set +f; }
    dir=$1; shift
    # shellcheck disable=SC2231
    for form; do for entry in "$dir"/$form; do [ ! -e "$entry" ] && [ ! -L "$entry" ] || parts "$entry"; done; done
    placed "$dir" || echo "$dir/"
  fi
)

# left reads paths, and prints those of which something is still to delete.
left() { while read -r p; do if parts "$p" | grep -qv '/$'; then echo "$p"; fi; done; }

# where reads paths, and says of those that are placed where they really are.
where() {
  while read -r p; do
    placed "$p" || continue
    if ! (enter "$p"); then
      echo "$p is not touched: it leads through a link in a directory that other users can write"
    elif [ -L "$p" ]; then
      echo "$p is $(readlink -f -- "$p")"
    else
      echo "$p is on $(findmnt -n -o SOURCE --mountpoint "$p" | tail -n 1)"
    fi
  done
}

# erase PATH deletes its parts. While something is mounted in one, which may be a user's, nothing of that one goes.
erase() {
  parts "$1" | while read -r part; do
    case $part in */) part=${part%/}; (enter "${part%/*}" && rmdir "./${part##*/}" 2>/dev/null); continue ;; esac
    if ! in=$(below "$part"); then
      echo "nothing in $part is deleted, because what is mounted there cannot be told" >&2
    elif [ -n "$in" ] && [ ! -L "$part" ]; then
      # shellcheck disable=SC2086,SC2116
      echo "nothing in $part is deleted, because something is still mounted there: $(echo $in)" >&2
    else
      (enter "${part%/*}" && rm -rf --one-file-system "./${part##*/}")
    fi
  done
}

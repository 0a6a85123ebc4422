# Installs $version of $component in $dir, next to the version in use.
# One command on each line: set -e ignores failures before &&.
set -eu
umask 022

# fetch puts the release file into .download.
fetch() {
  if [ "$peer_url" ]; then
    rm -f ../.sent # of an earlier run
    command -v curl >/dev/null || { echo "curl is not installed on this host" >&2; exit 127; }
    # A host that sends too slowly is replaced by another one.
    curl --fail --silent --show-error --noproxy '*' --connect-timeout $((5 * ${DROVER_FACTOR:-1})) --speed-limit 10000 --speed-time $((30 * ${DROVER_FACTOR:-1})) --output .download "$peer_url" || {
      code=$?
      [ "$code" -ne 23 ] || exit 23 # the disk of this host is full, which is not the sender's fault
      echo "$url: cannot get the copy from $peer" >&2
      exit "$exit_no_copy"
    }
  elif [ "$sent" ]; then
    mv -T ../.sent .download
  else
    # A server that falls silent is asked again, and named in the error.
    get --fail --speed-limit 1 --speed-time $((120 * ${DROVER_FACTOR:-1})) --retry 3 --output .download "$url"
  fi
}

# verify ends the script unless .download has the wanted digest.
verify() {
  # openssl takes a quarter of the time, where there is one.
  sum=$({ openssl dgst -sha256 -r .download 2>/dev/null || sha256sum .download; } | cut -d' ' -f1)
  [ "$sum" != "$wanted" ] || return 0
  if [ "$peer_url" ]; then
    echo "the copy of $url on $peer has digest sha256:$sum, wanted sha256:$wanted: check the kernel log of that host, its disk or memory may be failing" >&2
    exit "$exit_corrupt"
  fi
  echo "$url has digest sha256:$sum, wanted sha256:$wanted" >&2
  echo "  $fix" >&2
  exit 1
}

# unpack turns .download into the component's files. With $copies, an archive is kept there for other hosts.
unpack() {
  if [ -z "$archive" ]; then
    [ -z "$copies" ] || mkdir -p "$copies"
    mv .download "$component"
    chmod 0755 "$component"
    return
  fi
  unzip=gzip
  ! command -v igzip >/dev/null || unzip=igzip # it takes a quarter of the time
  tar -I "$unzip" -xf .download --no-same-owner --strip-components="$strip"
  if [ "$copies" ]; then
    chmod 0644 .download
    mkdir -p "$copies"
    mv .download "$copies/$wanted"
  else
    rm .download
  fi
}

# write_record lists the files with their metadata and digests.
# find runs the commands directly: a shell could print text at its start, which would end up in the record.
write_record() {
  find . -type f -exec stat -c '%s.%Y.%Z.%i' {} + >../.stamps
  if [ "$archive" ]; then
    find . -type f -exec openssl dgst -sha256 -r {} + >../.sums 2>/dev/null || find . -type f -exec sha256sum {} + >../.sums
  else
    echo "$sum  ./$component" >../.sums # the digest that was just verified
  fi
  { echo "sha256:$sum"; paste -d ' ' ../.stamps ../.sums; } >../.record
  rm ../.stamps ../.sums
  mv ../.record record.drover
}

# use switches to the new version, so that a power failure leaves the old one intact. A first installation is not
# flushed: a file that a power failure truncated does not match its recorded size, and is installed again.
use() {
  [ ! -e current ] || sync -f .
  point current "$version"
}

# keep_only VERSION... deletes the other versions.
keep_only() {
  for record in */record.drover; do
    old=${record%/record.drover}
    for kept; do
      if [ "$old" = "$kept" ]; then continue 2; fi
    done
    [ -L "$old" ] || rm -rf "$old"
  done
}

# failed removes what is left of a failure. It takes room, for want of which it may have failed.
failed() {
  code=$?
  [ "$code" -ne 0 ] || return 0
  free=$(df -k --output=avail . | tail -n 1)
  [ "${free:-1024}" -ge 1024 ] || echo "$PWD: No space left on device" >&2
  rm -rf "$dir/.partial" "$dir/.stamps" "$dir/.sums" "$dir/.record"
  exit "$code"
}

[ -z "$copies" ] || find_sshd
mkdir -p "$dir"
cd "$dir"
trap failed EXIT
rm -rf .partial
mkdir .partial
cd .partial
fetch
verify
unpack
write_record

# Run the program once, before its directory is renamed into place.
case $purpose in
stage)
  for program in "./$component" "./bin/$component"; do
    if [ -x "$program" ]; then "$program" --version >/dev/null; fi
  done ;;
drover)
  is=$("./$component" --version) || is="a program that does not run on this host"
  case $is in "drover $says "*) ;; *)
    echo "the binary that was sent is $is: it has to be drover $says for linux/amd64, built with CGO_ENABLED=0" >&2
    exit 1 ;;
  esac
  # The unit's record of its start does not depend on the version. Without the record, the next run restarts the
  # unit if this one is killed before it has.
  rm -f "$started" ;;
esac

cd ..
rm -rf "$version"
mv .partial "$version"
case $purpose in
use) use ;;
stage)
  sync -f .
  used=$(readlink current)
  before=$(readlink previous) || before=
  keep_only "$version" "$used" "$before" ;;
drover)
  use
  keep_only "$version" ;;
esac

if [ "$copies" ]; then
  # Other hosts download a single binary through a link to the installed one.
  [ "$archive" ] || ln -sfn "$dir/$version/$component" "$copies/$wanted"
  offer
fi

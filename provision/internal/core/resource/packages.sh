# Installs $packages with apt, or $rpms with dnf. $services are masked meanwhile: otherwise they would start with their
# default configuration, also at the next boot. The mask is in /run, so that it disappears with a reboot if the run is
# killed.
# shellcheck disable=SC2086 # the lists are split into words
set -e
umask 022 # sudo-rs keeps the umask of the login
unmask() { for s in $services; do systemctl unmask --quiet --runtime "$s"; done; }
trap unmask EXIT
for s in $services; do systemctl mask --quiet --runtime "$s"; done
with_apt() {
  DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends \
    -o DPkg::Lock::Timeout=$((300 * ${DROVER_FACTOR:-1})) -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install -- $packages </dev/null
}
with_dnf() { dnf -q -y "$@" --setopt=install_weak_deps=False install -- $rpms </dev/null 2>&1 >/dev/null; }
# Unlike an installation, an update does not wait for another one, as at a machine's first boot.
update() {
  tries=$((60 * ${DROVER_FACTOR:-1}))
  until said=$(LC_ALL=C apt-get -q update </dev/null 2>&1 >/dev/null); do
    case $said in
    *"Could not get lock"*) tries=$((tries - 1)) ;;
    *) tries=0 ;;
    esac
    [ $tries -gt 0 ] || { printf '%s\n' "$said" >&2; exit 1; }
    sleep 5
  done
}
if command -v apt-get >/dev/null; then
  # The lists of a machine that was made today may be empty, or name what is gone.
  with_apt || { update; with_apt; }
elif command -v dnf >/dev/null; then
  # What it knows of its sources may be two days old, and name what is gone.
  said=$(with_dnf) || said=$(with_dnf --refresh) || {
    # It tells the passwords in a source's address, and all settings of one that lacks keys.
    printf '%s\n' "$said" | sed -e 's|://[^/ ]*@|://|g' -e '/^Problem repository: /q' >&2
    exit 1
  }
else
  echo "there is neither apt-get nor dnf here: install $packages" >&2
  exit 1
fi
unmask
trap - EXIT
for s in $services; do systemctl disable --quiet "$s"; done

ours() {
  [ ! -e "/var/lib/drover/started/$1.drover" ] || return 0
  [ -r "/etc/systemd/system/$1" ] || return 1
  IFS= read -r notice <"/etc/systemd/system/$1"
  case $notice in '# Written by drover'*) ;; *) return 1 ;; esac
}

package foreign

// OursScript defines the shell function `ours UNIT`. It succeeds if drover has recorded that it started the unit, or
// if the unit's file begins with drover's notice. A copy with another tool's header above the notice is that tool's.
const OursScript = `ours() {
  [ ! -e "/var/lib/drover/started/$1.drover" ] || return 0
  [ -r "/etc/systemd/system/$1" ] || return 1
  IFS= read -r notice <"/etc/systemd/system/$1"
  case $notice in '# Written by drover'*) ;; *) return 1 ;; esac
}
`

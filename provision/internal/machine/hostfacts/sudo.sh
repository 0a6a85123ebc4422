# sudolist: the settings and rules that sudo lists for the user that drover logs in as, or why it
# lists none. Where it wants a terminal (requiretty), and that user is excepted, root is not. Where
# root's own account has expired, the user can still ask.
sudolist() {
  [ -n "${SUDO_USER:-}" ] || return 0 # root has logged in
  sudo -n -l -U "$SUDO_USER" 2>/dev/null </dev/null && return
  SHELL=/bin/sh script -qec 'sudo -n -l -U "$SUDO_USER" 2>/dev/null' /dev/null 2>/dev/null </dev/null && return
  setpriv --reuid="${SUDO_UID:-}" --regid="${SUDO_GID:-}" --init-groups sudo -n -l 2>/dev/null </dev/null && return
  sudo -n -l -U "$SUDO_USER" 2>&1 >/dev/null </dev/null
}

# find_sshd finds the sshd process of drover's connection; serving ends with it. It must be called first: if sshd
# ends meanwhile, this script gets another parent.
find_sshd() {
  sshd= pid=$$
  while [ "$pid" -gt 1 ]; do
    name= parent=0
    while read -r key value _; do
      case $key in Name:) name=$value ;; PPid:) parent=$value ;; esac
    done <"/proc/$pid/status" || break
    case $name in sshd*) sshd=$pid && break ;; esac
    pid=$parent
  done
}

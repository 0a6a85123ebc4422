listening() {
  {
    read -r _ # the header
    while read -r _ local _ state _ _ _ _ _ inode _ && [ "$state" = 0A ]; do echo "$inode $local"; done
  } <"$1"
}
listens() { case $(listening /proc/net/tcp) in *" $1"*) ;; *) return 1 ;; esac; }

# without_chains PREFIX… reads the output of iptables-save. It prints what `iptables-restore --noflush` takes to delete
# Calico's chains and rules, and the chains with one of these prefixes together with the rules that lead there.
without_chains() {
  gone=
  while read -r line; do
    case $line in
    \**) echo "$line"; gone= ;;
    COMMIT) for c in $gone; do echo "-X $c"; done; echo "$line" ;;
    :*)
      line=${line#:}; line=${line%% *}
      if begins "$line" cali- "$@"; then gone="$gone $line"; echo ":$line - [0:0]"; fi ;; # which empties it
    -A\ *)
      begins "${line#-A }" cali- "$@" && continue
      case $line in *' --comment "cali:'*) ;; *) begins "${line##* -j }" "$@" || continue ;; esac
      printf '%s\n' "-D ${line#-A }" ;;
    esac
  done
}
begins() {
  name=$1; shift
  for prefix; do case $name in "$prefix"*) return 0 ;; esac; done
  return 1
}

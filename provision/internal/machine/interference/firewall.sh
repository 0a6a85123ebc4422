has() { command -v "$1" >/dev/null; }
ask() { timeout $((5 * ${DROVER_FACTOR:-1})) "$@" 2>/dev/null; }
is_set() { [ -f "$root$1" ] && grep -qiE "^$2=\"?$3" "$root$1"; } # FILE NAME VALUE

# find_tools finds the programs that show the host's rules. $nft is set if nft is installed. $xt lists the variants of
# iptables that show what nft does not. $blind is set if the kernel may hold rules that no program shows.
# iptables-legacy runs only if its table is loaded, because it would load it.
find_tools() {
  nft='' xt='' blind=''
  if has nft; then nft=yes; elif has iptables-nft; then xt=iptables-nft; else blind=yes; fi
  [ -r "$root/proc/net/ip_tables_names" ] && while read -r t; do
    [ "$t" = filter ] && if has iptables-legacy; then xt="$xt iptables-legacy"; else blind=yes; fi
  done <"$root/proc/net/ip_tables_names"
}

# accepts succeeds if a chain, or one that it jumps to, has a rule that may accept a new
# connection through the host. Its arguments are the chain and the command that lists one. It also succeeds if a
# chain cannot be read or there are too many, so that only a certain drop is reported.
#
# These rules do not count: those for the bridges of other container and VM managers, for established connections,
# ICMP or IPv6, and those of Calico and kube-proxy, which Chain.drops knows. Their chains can be large, and are not
# read. The exception is Calico's chain for host endpoints, with which Calico accepts all that its policies allow.
accepts() (
  todo=$1 done=' ' n=0; shift; set -f
  while [ "$todo" ]; do
    c=${todo%% *}; todo=${todo#"$c"}; todo=${todo# }
    case $done in *" $c "*) continue ;; esac
    done="$done$c "; n=$((n + 1))
    [ $n -le 40 ] && rules=$(ask "$@" "$c") || exit 0
    IFS='
'
    for r in $rules; do
      # firewalld accepts these as it comes. None of them lets a client reach a pod's own address.
      [ "$table" = firewalld ] && case $r in
        *'ct status dnat'* | *"ip saddr $pods "* | *'iifname "cali'*) continue ;;
        *'oifname "cali'*) ;;
        *'oifname "'*'" accept') continue ;;
      esac
      case $r in
        *'flags dormant'* | *cali-fhfw-* | *cali-from-hep-forward-*) exit 0 ;;
        *' hook '* | -P* | *icmp* | *'ip6 '* | *0x00010000* | *0x10000/*) continue ;;
        *'ifname "docker'* | *'ifname "br-'* | *'ifname "virbr'* | *'ifname "podman'* | *'ifname "lo"'*) continue ;;
        *' -'[io]' docker'* | *' -'[io]' br-'* | *' -'[io]' virbr'* | *' -'[io]' podman'* | *' -'[io]' lo '*) continue ;;
        *new* | *NEW* | *'jump '* | *'goto '*) ;;
        *established* | *ESTABLISHED*) continue ;;
      esac
      case "$r " in *[[:space:]]accept[\ ,]* | *' -j ACCEPT '*) exit 0 ;; esac
      IFS=' 	,'; last=
      for w in $r; do
        case $last in jump | goto | -j | -g)
          case $w in
            cali-FORWARD) todo="${todo:+$todo }cali-from-hep-forward" ;;
            cali-* | KUBE-* | DROP | REJECT | RETURN | LOG | NFLOG | MARK | CONNMARK | TCPMSS) ;;
            *) todo="${todo:+$todo }$w" ;;
          esac
        esac
        last=$w
      done
    done
  done
  exit 1
)

# drops prints the tool that manages the firewall, and the IPv4 forward chains that drop or reject what they do not
# accept, and accept nothing of the cluster's. `nft list chains` reads no rules and no sets; `nft list tables` reads all
# of them in nft 1.0.6.
drops() {
  if is_set /etc/ufw/ufw.conf ENABLED yes && has ufw; then
    echo 'manager ufw'
    is_set /etc/default/ufw DEFAULT_FORWARD_POLICY reject && echo strict
  fi
  [ "$nft" ] && ask nft list chains | grep -E -B1 '^table |hook forward ' | while read -r a b c rest; do
    case $a in
      table) family=$b table=$c ;;
      chain) chain=$b ;;
      type)
        case "$family $table $rest" in
          'inet firewalld forward '*) echo 'manager firewalld'; is_set /etc/firewalld/firewalld.conf StrictForwardPorts '(yes|true)' && echo strict ;;
          'ip '*' forward '*'policy drop'* | 'inet '*' forward '*'policy drop'*) ;;
          *) continue ;;
        esac
        accepts "$chain" nft -t list chain "$family" "$table" || printf '%s\n' "drops nft $family $table $chain" ;;
    esac
  done
  for x in $xt; do
    case "$x $(ask "$x" -w $((2 * ${DROVER_FACTOR:-1})) -S FORWARD)" in
      'iptables-legacy -P FORWARD DROP'*cali-FORWARD*) legacy_accepts 'FORWARD|ufw-user-forward' "-s $pods" && legacy_accepts 'FORWARD|ufw-user-forward' "-d $pods" ;;
      *' -P FORWARD DROP'*) accepts FORWARD "$x" -w $((2 * ${DROVER_FACTOR:-1})) -S ;;
    esac || echo "drops $x ip filter FORWARD"
    [ "$x" = iptables-legacy ] || continue
    case $(ask "$x" -w $((2 * ${DROVER_FACTOR:-1})) -S INPUT) in
      '-P INPUT DROP'*cali-INPUT* | *cali-INPUT*'-A INPUT -j DROP'* | *cali-INPUT*'-A INPUT -j REJECT'*) legacy_accepts 'INPUT|ufw-user-input' "-s $pods|-i cali\\+" ;;
    esac || echo "drops $x ip filter INPUT"
  done
}

# legacy_accepts CHAINS MATCH succeeds if one of those chains of legacy iptables accepts all that matches. Calico's rules
# there are about to go, and only such a rule is sure to take their place.
legacy_accepts() {
  ask iptables-legacy -w $((2 * ${DROVER_FACTOR:-1})) -S | grep -qxE -e "-A ($1) ($2)( -m comment --comment .*)? -j ACCEPT"
}

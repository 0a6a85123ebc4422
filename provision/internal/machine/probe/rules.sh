# rules prints whether the rules of kube-proxy and Calico are there. For each it lists one short chain, from which
# all other rules are reached. A failure other than "no such chain" proves nothing. Neither do rules that are absent in
# the first minute of a process, which has to read the API first. /proc/PID/stat has the start in hundredths of a second.
rules() {
  [ "$proxy" ] && proxy_rules
  calico_rules
}
look() {
  out=$(ask "$@") && return
  case $(timeout $((5 * ${DROVER_FACTOR:-1})) "$@" 2>&1) in 'Error: No such file or directory'*) out= ;; *) return 1 ;; esac
}
settled() {
  read -r up _ <"$root/proc/uptime" && read -r stat <"$root/proc/$1/stat" || return 1
  # shellcheck disable=SC2086
  set -- ${stat##*) }
  [ $((${up%.*} - ${20} / 100)) -ge 60 ]
}
proxy_rules() {
  tool='' mode=''
  while read -r k v; do [ "$k" = mode: ] && mode=$v; done <"$root$proxy_config"
  case $mode in
    nftables) tool=nft; look nft -t list chain ip kube-proxy nat-prerouting ;;
    iptables | ipvs) tool=iptables; look iptables -w $((2 * ${DROVER_FACTOR:-1})) -t nat -S PREROUTING ;;
    *) false ;;
  esac || return
  case $out in *'jump services'* | *KUBE-SERVICES*) echo "proxy $tool" ;; *) settled "$proxy" && echo 'proxy missing' ;; esac
}
calico_rules() {
  shown_by='' legacy=''
  for x in ${nft:+nft} $xt; do
    if [ "$x" = nft ]; then look nft -t list chain ip filter FORWARD; else look "$x" -w $((2 * ${DROVER_FACTOR:-1})) -S FORWARD; fi || { blind=yes; continue; }
    case $out in *cali-*) shown_by=${shown_by:-$x}; [ "$x" = iptables-legacy ] && legacy=yes ;; esac
  done
  # RHEL has no program for the legacy tables. Only Felix loads their table raw, which stays until the next boot.
  [ "$blind" ] && ! has iptables-legacy && grep -qsx raw "$root/proc/net/ip_tables_names" && felix >/dev/null && legacy=yes
  if [ "$legacy" ]; then
    case $shown_by in *nft) pinned_felix >/dev/null ;; *) false ;; esac && echo 'legacy stale' || echo 'legacy in use'
  fi
  [ "$shown_by" ] && echo "calico $shown_by" && return
  [ "$nft" ] && { look nft -t list chain ip calico filter-FORWARD && [ -z "$out" ] || return; }
  if pid=$(felix); then [ -z "$blind" ] && settled "$pid" && echo 'calico missing'; else no_felix; fi
}

# no_felix says so on a host where Calico has had time to start.
no_felix() { [ "$proxy" ] && settled "$proxy" && echo no-felix; }

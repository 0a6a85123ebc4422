# Has Felix write its rules at once. Felix ends on SIGHUP, and the supervisor in calico-node starts it again. BIRD and
# the BGP sessions are not affected.
#
# At its start Felix chooses between nftables and legacy iptables by the kubelet's chain KUBE-IPTABLES-HINT. A flush
# removes that chain too, and the kubelet takes up to a minute to make it again. So the script makes it as the
# kubelet does. Where the choice could still change, Felix is left to notice the loss by itself.
hint() { iptables -w 5 -t mangle "$1" KUBE-IPTABLES-HINT >/dev/null 2>&1; }
case $(iptables -V 2>/dev/null) in *nf_tables*) grep -qs . /proc/net/ip_tables_names || hint -N || : ;; esac
if hint -S && pid=$(felix); then kill -HUP "$pid" || :; fi

# firewall prints the settings of ufw or firewalld that Firewall has, if one of them is on.
firewall() {
  if is_set /etc/ufw/ufw.conf ENABLED yes; then
    is_set /etc/default/ufw DEFAULT_INPUT_POLICY accept || echo 'default ufw'
    if is_set /etc/default/ufw MANAGE_BUILTINS yes; then echo flushes; fi
    sed -nE 's,^### tuple ### allow[^ ]* (tcp|any) ([^ ]*) 0.0.0.0/0 any ([^ ]*) .*in( comment=.*)?$,open ufw \2 \3,p' "$root/etc/ufw/user.rules"
  fi
  rules=$(ask nft -t list table inet firewalld) || return 0
  timeout $((20 * ${DROVER_FACTOR:-1})) firewall-cmd --get-default-zone | sed 's/^/default /'
  timeout $((20 * ${DROVER_FACTOR:-1})) firewall-cmd --get-active-zones | while read -r first rest; do
    case $first in *:) echo "bound $zone $rest" ;; *) zone=$first ;; esac
  done
  case $(timeout $((20 * ${DROVER_FACTOR:-1})) firewall-cmd --version) in [01].*) echo flushes ;; esac
  printf '%s\n' "$rules" | while read -r a b c rest; do
    case "$a $b $rest" in
    'chain '*) zone=${b#filter_IN_}; zone=${zone%_allow} ;;
    'tcp dport '*accept) echo "open $zone $c 0.0.0.0/0" ;;
    'accept  ') echo "open $zone any 0.0.0.0/0" ;;
    'ip saddr tcp dport '*accept) rest=${rest#tcp dport }; echo "open $zone ${rest%% *} $c" ;; # a rich rule
    esac
  done
}

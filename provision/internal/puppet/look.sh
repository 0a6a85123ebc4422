fail() { echo "$1" >&2; exit 1; }
PATH=$PATH:/opt/puppetlabs/bin
echo; echo "${marker}agent"
# usual succeeds if the agent's files are at the default paths of its package. Puppet itself is only
# asked if its settings may change them, or if there are several catalogs: starting Ruby takes a
# second or more.
usual() {
  [ -d "$state" ] && [ -r "$config" ] || return
  ! grep -Eq '^[[:space:]]*(vardir|statedir|client_datadir|resourcefile|agent_catalog_run_lockfile|agent_disabled_lockfile)[[:space:]]*=' "$config" || return
  data=${state%/*}/client_data resources=$state/resources.txt
  set -- "$data"/catalog/*.json
  [ $# -eq 1 ] || [ -z "$managed" ] || return
  certname=${1##*/} certname=${certname%.json}
}
if [ -z "$lock" ] && usual; then
  lock=$state/agent_catalog_run.lock disabled=$state/agent_disabled.lock
  word setting "agent_catalog_run_lockfile = $lock"
  word setting "agent_disabled_lockfile = $disabled"
elif [ -z "$lock" ]; then
  settings=$(timeout $((60 * ${DROVER_FACTOR:-1})) "$puppet" config print --section agent certname client_datadir resourcefile agent_catalog_run_lockfile agent_disabled_lockfile </dev/null) ||
    fail "puppet config print does not say where Puppet keeps its state"
  while IFS= read -r line; do
    word setting "$line"
    case $line in
    'certname = '*) certname=${line#* = } ;;
    'client_datadir = '*) data=${line#* = } ;;
    'resourcefile = '*) resources=${line#* = } ;;
    'agent_catalog_run_lockfile = '*) lock=${line#* = } ;;
    'agent_disabled_lockfile = '*) disabled=${line#* = } ;;
    esac
  done <<EOF
$settings
EOF
fi
state
# Print a file on one line, with its modification time.
send() {
  if command -v gzip >/dev/null 2>&1; then word "$1" "gzip $(stat -c %Y "$2") $(gzip -c <"$2" | base64 -w 0)"
  else word "$1" "plain $(stat -c %Y "$2") $(base64 -w 0 <"$2")"; fi
}
if [ -n "$managed" ]; then
  catalog=$data/catalog/$certname.json
  if [ -e "$catalog" ]; then
    size=$(wc -c <"$catalog") || fail "$catalog cannot be read"
    if [ "$size" -le "$most" ]; then send catalog "$catalog"; else word large "$size $catalog"; fi
  fi
  if [ -r "$resources" ] && [ "$(wc -c <"$resources")" -le "$most" ]; then send resources "$resources"; fi
fi
echo "${marker}end"

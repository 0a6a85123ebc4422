set -u; umask 077
export LC_ALL=C
verb=$1 data=$2 before=$3 bin=$4 name=$5 peer=$6 token=$7 revision=$8 digest=$9
shift 9 # the rest are etcd's unit and the units that use it
etcd_unit=$1
work=$data/recovery
die() { echo "$*" >&2; exit 1; }

# need_room KIB
need_room() {
	avail=$(df --output=avail -k -- "$data" | tail -n 1) || exit 74
	[ "$avail" -ge $(($1 + 262144)) ] || die "there are $((avail)) KiB left for $data, and the recovery takes $(($1 + 262144)) KiB: make room"
}

# Without a quorum an API server takes over a minute to stop, and has nothing to finish. etcd is not killed: it writes
# down how much of its log is committed.
stop_units() {
	shift
	for u; do
		systemctl stop --no-block "$u" 2>/dev/null && systemctl kill --signal=KILL "$u" 2>/dev/null
	done
	for u in "$@" "$etcd_unit"; do
		[ "$(systemctl show --property=LoadState "$u")" = LoadState=not-found ] || systemctl stop "$u" || die "$u does not stop"
	done
}

# A copy of the data runs as a cluster of one, which applies its log. Only root reaches its sockets.
snapshot_of_own_data() {
	mkdir copy && cp -a -- "$data/member" copy/ || exit 74
	"$bin/etcd" --name="$name" --data-dir=copy --force-new-cluster --quota-backend-bytes=68719476736 \
		--listen-client-urls=unix://client:0 --advertise-client-urls=unix://client:0 --listen-peer-urls=unix://peer:0 >etcd.log 2>&1 </dev/null &
	pid=$!
	trap 'kill -KILL $pid 2>/dev/null' EXIT
	until "$bin/etcdctl" --endpoints=unix://client:0 --dial-timeout=$((1 * ${DROVER_FACTOR:-1}))s --command-timeout=$((1 * ${DROVER_FACTOR:-1}))s get --keys-only health >/dev/null 2>&1; do
		kill -0 $pid 2>/dev/null || die "etcd does not start with this master's data: $(tail -n 3 etcd.log)"
	done
	said=$("$bin/etcdctl" --endpoints=unix://client:0 snapshot save snapshot.db 2>&1) || die "etcdctl could not save a snapshot: $said"
	kill -KILL $pid
	wait $pid 2>/dev/null
	trap - EXIT
	rm -rf copy
}

restore_snapshot() {
	status=$("$bin/etcdutl" snapshot status snapshot.db -w json) || die "etcdutl could not read the snapshot"
	have=$(printf '%s\n' "$status" | sed -n 's/.*"revision":\([0-9][0-9]*\).*/\1/p')
	[ -n "$have" ] || die "etcdutl does not tell the snapshot's revision"
	bump=$((revision - have))
	[ "$bump" -gt 0 ] || bump=1000000000 # a clock was wrong
	said=$("$bin/etcdutl" snapshot restore snapshot.db --data-dir=new --name="$name" --initial-cluster="$name=$peer" \
		--initial-advertise-peer-urls="$peer" --initial-cluster-token="$token" --bump-revision="$bump" --mark-compacted 2>&1) ||
		die "etcdutl could not restore the snapshot: $said"
	sync -f new || exit 74
}

trap 'exit 74' HUP INT TERM PIPE
if [ "$verb" = receive ]; then # here, $revision is the snapshot's size in bytes
	rm -rf -- "$work"
	need_room $((revision / 1024 * 2))
	mkdir -- "$work" && cat >"$work/snapshot.db" || exit 74
	exit
fi

# The data are replaced by two renames. $before exists from the first on, and $work/new until the second.
if [ ! -d "$before" ]; then
	if [ -z "$digest" ]; then
		rm -rf -- "$work"
		size=$(du -sk -- "$data/member") || exit 74
		need_room $((${size%%[!0-9]*} * 2))
		mkdir -- "$work" && cd -- "$work" || exit 74
		stop_units "$@"
		snapshot_of_own_data
		restore_snapshot
	else
		cd -- "$work" && sum=$(sha256sum snapshot.db) || exit 74
		[ "${sum%% *}" = "$digest" ] || die "the snapshot did not arrive whole"
		restore_snapshot
		stop_units "$@"
	fi
	if [ -e "$data/member" ]; then mv -T -- "$data/member" "$before"; else mkdir -- "$before"; fi || exit 74
fi
cd /
if [ "$verb" = aside ]; then # the paths of the keys come on stdin. They are copied once: afterwards they are replaced.
	[ ! -d "$before/keys" ] || exit 0
	mkdir -p -- "$before/keys.new" || exit 74
	while read -r key; do
		[ ! -e "$key" ] || { mkdir -p -- "$before/keys.new${key%/*}" && cp -- "$key" "$before/keys.new$key"; } || exit 74
	done
	sync -f "$data" && mv -T -- "$before/keys.new" "$before/keys" && sync -f "$data" || exit 74
	exit
fi
if [ -d "$work/new/member" ]; then
	stop_units "$@"
	[ ! -d "$data/member/wal" ] || die "an etcd has started on $data/member during the recovery: move that directory away"
	rm -rf -- "$data/member" # what a start without data has left
	mv -T -- "$work/new/member" "$data/member" && sync -f "$data" || exit 74
fi
[ -d "$data/member/wal" ] || die "the recovered data are missing from $data/member; the former ones are in $before"
rm -rf -- "$work"
for u; do
	if systemctl is-enabled --quiet "$u" 2>/dev/null; then
		systemctl reset-failed "$u" 2>/dev/null
		systemctl start --no-block "$u" || die "$u does not start"
	fi
done

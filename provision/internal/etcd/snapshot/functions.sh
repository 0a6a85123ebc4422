die() { echo "$*" >&2; exit 1; }
# intact FILE: the last 32 bytes of a snapshot are a digest of the others.
intact() {
	want=$(tail -c 32 -- "$1" | od -An -v -tx1 | tr -d ' \n')
	have=$(head -c -32 -- "$1" | sha256sum)
	[ "${have%% *}" = "$want" ]
}
# room_beside_etcd BYTES WHAT: ends the script unless $dir has room for a file, on a disk that must not get full, which
# would stop etcd. As much again stays free, and 64 MiB.
room_beside_etcd() {
	need=$(($1 / 1024 * 2 + 65536))
	avail=$(df --output=avail -k -- "$dir" | tail -n 1) || exit 74
	[ "$avail" -ge "$need" ] || die "there are $((avail)) KiB left for $dir, and $2 $need KiB: make room"
}

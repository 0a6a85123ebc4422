# Kept are this one, whatever time its name tells, as the clock of whoever asked may be behind; the
# newest ones; and the first of each of the last days that have any: runs that fail take one each,
# and must not push out the last one from before the trouble. Files of other names are others'.
# Snapshots and backups are counted apart.
# The directory is listed once, so that a listing that fails deletes nothing.
prune() {
	listed=$(ls -1 -- "$dir") || listed=
	[ "$keep" != all ] || listed='' keep=1
	taken() { printf '%s\n' "$listed" | grep -xE 'etcd-[0-9]{8}T[0-9]{6}\.[0-9]{3}Z\.(db|tar\.age)' | grep -F -e "Z${name##*Z}" | sort; }
	kept=$(
		echo "$name"
		taken | grep -vxF -e "$name" | tail -n "$((keep - 1))"
		taken | while read -r one; do
			[ "${one%%T*}" = "${day:-}" ] || echo "$one"
			day=${one%%T*}
		done | tail -n "$days"
	)
	taken | grep -vxF -e "$kept" | while read -r old; do rm -f -- "$dir/$old"; done
}

set -eu; umask 077
stage=$1 dst=$2 mode=$3 owner=$4 size=$5 sum=$6
chown -- "$(id -u)" "$stage"
sent=$stage/sent
if [ ! -f "$sent" ] || [ -L "$sent" ]; then echo "$dst: $sent is not the file that was sent" >&2; exit 65; fi
copy=$(mktemp -- "$stage/copy.XXXXXXXXXX")
head -c "$((size + 1))" < "$sent" > "$copy"
have=$(wc -c < "$copy")
[ "$have" -eq "$size" ] || { echo "$dst: $have of $size bytes arrived" >&2; exit 65; }
have=$(sha256sum < "$copy"); have=${have%% *}
[ "$have" = "$sum" ] || { echo "$dst: sha256 is $have, not $sum" >&2; exit 65; }
chmod -- "$mode" "$copy"
chown -- "$owner" "$copy"
sync -- "$copy"
mv -fT -- "$copy" "$dst"

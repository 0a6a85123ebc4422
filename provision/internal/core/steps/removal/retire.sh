verb=$1 started=$2
shift 2
running=
for u; do
	[ -e "$started/$u.drover" ] || continue
	case $(systemctl is-active "$u")$(systemctl show --property=Job "$u" | tr -dc 1-9) in
	inactive | failed | unknown) ;;
	*) running="$running $u" ;;
	esac
done
if [ "$verb" = look ]; then
	echo "@@drover-removal@@ running$running"
	echo "@@drover-removal@@ end"
elif [ -n "$running" ]; then
	# shellcheck disable=SC2086
	systemctl stop $running
fi

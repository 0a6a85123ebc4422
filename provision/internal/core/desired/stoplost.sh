for u; do
	systemctl stop --no-block "$u" && systemctl kill --signal=KILL "$u"
	systemctl disable --quiet --no-reload "$u"
done 2>/dev/null
for u; do systemctl stop "$u"; done 2>/dev/null
systemctl daemon-reload

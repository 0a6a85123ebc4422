nft -a list ruleset 2>/dev/null
exit 0

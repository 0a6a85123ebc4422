# Asks for containerd's version until it gets it. ctr exits with 1 if it does not; timeout with 124.
# shellcheck disable=SC2016
timeout "$seconds" sh -c 'while "$0" --address "$1" version >/dev/null; code=$?; [ $code = 1 ]; do sleep 1; done; exit $code' \
  "$ctr" "$socket" </dev/null || exit
# containerd runs on when a plugin does not load. The kubelet needs cri, which needs the database, bolt.
for id in bolt cri; do
  plugin=$(timeout $((4 * ${DROVER_FACTOR:-1})) "$ctr" --address "$socket" plugins ls --detailed "id==$id" </dev/null) ||
    { echo "ctr did not tell the state of the plugin $id" >&2; exit 1; }
  printf '%s\n' "${plugin:-Message: it is disabled}" | sed -n "s/^ *Message: */@@drover@@ $id /p"
done

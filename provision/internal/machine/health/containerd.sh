# Asks for containerd's version until it gets it. ctr exits with 1 if it does not; timeout with 124.
# shellcheck disable=SC2016
timeout "$seconds" sh -c 'while "$0" --address "$1" version >/dev/null; code=$?; [ $code = 1 ]; do sleep 1; done; exit $code' \
  /opt/drover/containerd/current/bin/ctr "$socket" </dev/null

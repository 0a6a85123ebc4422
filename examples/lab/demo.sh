#!/usr/bin/env bash
# The demo, which `make demo` runs: machines, a cluster on them, and a request to it through
# a BIG-IP. Each command is shown before it runs, so that you can repeat it.
#
# MIRROR=URL and REGISTRY=HOST[:PORT] take the releases from there instead of their makers.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PWD/bin:$PATH
unset KUBECONFIG
export NO_PROXY="${NO_PROXY:-${no_proxy:-}},10.90.0.0/24" # the lab is on this machine
export no_proxy=$NO_PROXY

step() { printf '\n=== %s\n\n' "$*"; }
run() {
  printf '$ %s\n' "$*"
  "$@"
}

if [ "$(id -u)" != 0 ]; then
  echo "The demo makes machines on this one, and needs root for it: sudo make demo" >&2
  exit 1
fi
start=$SECONDS

step "1. Make the machines: 3 masters, 2 nodes, and 2 routers that stand for BIG-IPs"
run drover-lab up examples/lab ${MIRROR:+--mirror "$MIRROR"} ${REGISTRY:+--registry "$REGISTRY"}

step "2. Make the cluster"
run drover -i examples/lab artifacts lock --replace
run drover -i examples/lab apply --auto-approve --lock-wait 3m

step "3. Look at it: a second run has nothing to do"
run drover -i examples/lab plan
run drover -i examples/lab status
(umask 077 && drover -i examples/lab kubeconfig - --for 720h >/var/lib/drover-lab/lab/kubeconfig)
run drover-lab --lab lab kubectl get nodes -o wide

step "4. Ask a Service of type LoadBalancer, as a client behind BIG-IP f5-a"
hello() { drover-lab --lab lab kubectl --namespace default "$@"; }
if ! hello get deployment hello >/dev/null 2>&1; then
  run drover-lab --lab lab kubectl create deployment hello --replicas 2 \
    --image registry.k8s.io/e2e-test-images/agnhost:2.66.1 -- /agnhost netexec --http-port=80
fi
if ! hello get service hello >/dev/null 2>&1; then
  run drover-lab --lab lab kubectl expose deployment hello --port 80 --type LoadBalancer
fi
run drover-lab --lab lab kubectl rollout status deployment hello --timeout 3m
run drover-lab --lab lab kubectl wait service hello --for 'jsonpath={.status.loadBalancer.ingress}' --timeout 1m
address=$(hello get service hello -o 'jsonpath={.status.loadBalancer.ingress[0].ip}')
run drover-lab --lab lab router f5-a show ip route bgp
run drover -i examples/lab bigip services
echo "The BIG-IP has learned by BGP where the pods are, and has a virtual server for them. The client asks $address:"
run drover-lab --lab lab ssh f5-a-client curl --silent --show-error --retry 10 --retry-all-errors --max-time 5 "http://$address/hostname"
echo

step "Done after $(((SECONDS - start) / 60 + 1)) minutes. Three things to try next, as root"
cat <<'END'
1. Break something and have it repaired:
     bin/drover-lab --lab lab ssh kube-node-1 sudo systemctl disable --now kubelet
     bin/drover -i examples/lab check
     bin/drover -i examples/lab apply
2. Pull the plug of a master. The web server goes on:
     bin/drover-lab --lab lab power kill kube-master-1
     bin/drover -i examples/lab status
     bin/drover-lab --lab lab power on kube-master-1
3. Make a cluster of your own: bin/drover help start

Take it down:  make demo-down
END

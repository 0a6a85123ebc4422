package assess

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	certsv1 "k8s.io/api/certificates/v1"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/listing"
)

// This file finds the faults that users of kubectl meet, now or when a certificate ends: kubelets that wait for a
// certificate, and kubelets from which an API server gets no logs. `drover check` cuts lines after 240 characters.

const (
	// requestGrace is how long a kubelet may wait for a certificate. It covers a change of the controller's leader.
	requestGrace = 2 * time.Minute
	// requestAbandoned is the age of a request that no kubelet waits for: one that does asks anew after 15 minutes.
	// The API keeps a pending request for a day, but the issued one that superseded it only for an hour.
	requestAbandoned = 20 * time.Minute
)

const kubeletServerCert = pki.KubeletServerPath

// WaitingKubelets returns the kubelets that still wait for a certificate, for however short a time. It leaves out
// those whose Node is gone, and those that have got a certificate since, as from `drover apply`.
func WaitingKubelets(s *observed.State, now time.Time) []kube.Waiting {
	if len(s.API.Kubelets.Waiting) == 0 {
		return nil
	}
	nodes := make(map[string]bool, len(s.API.Nodes))
	for _, n := range s.API.Nodes {
		nodes[n.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(s.API.Kubelets.Waiting), func(w kube.Waiting) bool {
		file, asked := identity.KubeletCert, w.Newest.CreationTimestamp.Time
		if w.Serving {
			file = kubeletServerCert
		}
		return !nodes[w.Node] || now.Sub(asked) > requestAbandoned || s.Probes[w.Node].Files[file].Modified().After(asked)
	})
}

// KubeletFaults returns those of Result.Faults that this file finds. A unit that does not work can cause them.
func KubeletFaults(r Result, now time.Time) []string {
	waiting := WaitingKubelets(r.State, now)
	return append(requestFaults(r, waiting, now), logsFaults(r.State, waiting, now)...)
}

// isOverdue reports whether a kubelet's request was refused, or has waited too long.
func isOverdue(w kube.Waiting, now time.Time) bool {
	return now.Sub(w.Since) > requestGrace || w.Verdict() == certsv1.CertificateDenied || w.Verdict() == certsv1.CertificateFailed
}

// requestFaults returns a line for each cause of overdue requests.
func requestFaults(r Result, waiting []kube.Waiting, now time.Time) (faults []string) {
	if len(waiting) == 0 {
		return nil
	}
	addresses := map[string]netip.Addr{}
	for _, h := range r.Cluster.Hosts() {
		addresses[h.Name] = h.Address
	}
	type cause struct{ kind, text string }
	var order []cause
	nodes, requests := map[cause][]string{}, map[cause]int{}
	for _, w := range waiting {
		address, listed := addresses[w.Node]
		if !listed || !isOverdue(w, now) && (!w.Serving || controllerRuns(r)) { // a node that the inventory omits is reported as that
			continue
		}
		c := cause{"client", diag.FixInline.Join(requestCause(r, w, address))}
		if w.Serving {
			c.kind = "serving"
		}
		if nodes[c] == nil {
			order = append(order, c)
		}
		nodes[c], requests[c] = append(nodes[c], w.Node), requests[c]+w.Requests
	}
	for _, c := range order {
		faults = append(faults, fmt.Sprintf("%s: the kubelet gets no %s certificate (%s): %s",
			listing.Short(nodes[c], namedHosts), c.kind, listing.Count(requests[c], "request"), c.text))
	}
	return faults
}

// requestCause says why the kubelet of the host at an address gets no certificate, and what to do.
func requestCause(r Result, w kube.Waiting, address netip.Addr) (why, fix string) {
	switch verdict := w.Verdict(); {
	case verdict == certsv1.CertificateDenied:
		return "denied", "`kubectl get csr -o yaml` says why; correct that and restart the kubelet, or delete a request that it did not make"
	case verdict == certsv1.CertificateFailed:
		return "signing failed", "`kubectl get csr -o yaml` says why; correct that and restart the kubelet"
	case verdict == certsv1.CertificateApproved:
		return "approved, but kube-controller-manager does not sign", "`drover apply`, or see its journal on the masters"
	case !w.Serving:
		return "pending, as kube-controller-manager does not approve", "`drover apply`, then restart the kubelet"
	case !controllerRuns(r):
		return "pending, as drover's controller runs on no master", "`drover apply`"
	case r.State.API.Kubelets.Recorded[w.Node] != address.String():
		return "pending, as the host's address is not recorded in the cluster", "`drover apply`"
	}
	own := pki.KubeletServerLeaf(pki.Host{Name: w.Node, Address: address})
	_, err := kube.CheckServing(w.Newest, map[string]kube.Addresses{w.Node: {Names: own.DNSNames, IPs: own.IPs}})
	if errors.As(err, new(kube.UnknownError)) {
		return "pending, as it asks for another address than the inventory's", "correct the host's address or node-ip there, then `drover apply`"
	}
	return "pending, as drover's controller does not decide", "`drover apply`, or see `journalctl -u " + manifests.ControllerName + "` on the masters"
}

// controllerRuns reports whether drover's controller is active on a master.
func controllerRuns(r Result) bool {
	return slices.ContainsFunc(r.Cluster.KubeMasters, func(m inventory.Host) bool {
		return r.State.Probes[m.Name].Units[manifests.ControllerUnit].Active == "active"
	})
}

// logsFaults returns a line for each cause of failed logs. A node that is not Ready is reported as that, and a
// kubelet that has just asked for a serving certificate is about to get it.
func logsFaults(s *observed.State, waiting []kube.Waiting, now time.Time) (faults []string) {
	var order []string
	nodes := map[string][]string{}
	for _, l := range s.API.Kubelets.Logs {
		if l.Failure == "" {
			continue
		}
		why, fix, ofCertificate := logsCause(l)
		if i := slices.IndexFunc(waiting, func(w kube.Waiting) bool { return w.Serving && w.Node == l.Node.Name }); i >= 0 && ofCertificate {
			if !isOverdue(waiting[i], now) {
				continue
			}
			fix = "that of its certificate request"
		}
		if n := s.Node(l.Node.Name); !n.Exists() || n.Trouble != "" {
			continue
		}
		text := diag.FixInline.Join("kubectl logs and exec fail: "+why, fix)
		if nodes[text] == nil {
			order = append(order, text)
		}
		nodes[text] = append(nodes[text], l.Node.Name)
	}
	for _, text := range order {
		faults = append(faults, listing.Short(nodes[text], namedHosts)+": "+text)
	}
	return faults
}

// logsCause describes a failure, and reports whether a new serving certificate ends it.
func logsCause(l observed.Logs) (why, fix string, ofCertificate bool) {
	const anew = "there, `sudo rm -f " + kubeletServerCert + "`, then `drover apply`"
	switch l.Failure {
	case kube.KubeletNoCertificate:
		return "the kubelet's serving certificate is missing or has expired", anew, true
	case kube.KubeletExpired:
		return "the kubelet's serving certificate is not valid now", "check the clocks; " + anew, true
	case kube.KubeletOtherAddress:
		return "the kubelet's serving certificate is for another address", anew, true
	case kube.KubeletUntrusted:
		return "the API server does not trust the kubelet's serving certificate", anew, true
	case kube.KubeletUnauthorized:
		return "the kubelet refuses the client certificate of the API server on " + l.Master, "check the clocks; `drover apply`, then restart the kubelet", false
	case kube.KubeletOtherError:
		return "the request of the API server on " + l.Master + " to the kubelet fails",
			fmt.Sprintf("`kubectl get --raw /api/v1/nodes/%s/proxy/healthz` shows the error", l.Node.Name), false
	case kube.KubeletForbidden:
		return "the API server lacks the right to ask kubelets",
			"`drover apply` restores the ClusterRoleBinding drover:kubelet-api-admin; kubelets notice it within 30 s", false
	}
	port := manifests.KubeletPort(l.Node.Kubelet.Config)
	return fmt.Sprintf("the API server on %s gets no answer from the kubelet", l.Master),
		fmt.Sprintf("open TCP %d from the masters in the firewalls on the way; if it is open, restart the kubelet", port), false
}

package manifests

import (
	"net/netip"
	"time"
)

// ControllerManager holds the settings from which the systemd unit of a master's kube-controller-manager is
// rendered.
type ControllerManager struct {
	Service
	ClusterName string
	PodCIDR     netip.Prefix
	// SigningDuration is how long the certificates last that it signs, such as the kubelets'. 0 means Kubernetes'
	// default, a year.
	SigningDuration time.Duration
	// SignerInKeyFile means that the CA's key file has its certificate too. The controller manager refuses to sign with
	// a file of two certificates, such as ca.crt during a rotation.
	SignerInKeyFile bool
}

// Files returns the systemd unit, with a stop timeout of 30 seconds. "CIS" numbers refer to the CIS Kubernetes
// Benchmark.
func (c ControllerManager) Files() ([]File, error) {
	return collect(func() (File, error) {
		flags := args{
			"cluster-name": c.ClusterName,
			// Calico's IPAM assigns pod addresses. The range is only informative.
			"allocate-node-cidrs":              "false",
			"cluster-cidr":                     c.PodCIDR.String(),
			"bind-address":                     "127.0.0.1", // CIS 1.3.7
			"kubeconfig":                       ControllerManagerKubeconfig,
			"authentication-kubeconfig":        ControllerManagerKubeconfig,
			"authorization-kubeconfig":         ControllerManagerKubeconfig,
			"client-ca-file":                   cert("ca"),
			"requestheader-client-ca-file":     cert("front-proxy-ca"),
			"root-ca-file":                     cert("ca"),
			"cluster-signing-cert-file":        cert("ca"),
			"cluster-signing-key-file":         key("ca"),
			"service-account-private-key-file": key("sa"),
			"use-service-account-credentials":  "true", // CIS 1.3.3
			// Each controller fetches its own service account credential. At the default of 20 requests per second,
			// starting all controllers takes six seconds. A higher rate is safe, because API Priority and Fairness
			// still limits the requests.
			"kube-api-qps":   "100",
			"kube-api-burst": "200",
			// As with kubeadm, but without bootstrapsigner, because nothing reads cluster-info.
			"controllers":       "*,tokencleaner",
			"leader-elect":      "true",
			"profiling":         "false", // CIS 1.3.2
			"tls-min-version":   "VersionTLS12",
			"tls-cipher-suites": suites,
		}
		if c.SignerInKeyFile {
			flags["cluster-signing-cert-file"] = key("ca")
		}
		if c.SigningDuration != 0 {
			flags["cluster-signing-duration"] = c.SigningDuration.String()
		}
		return renderUnit(ControllerManagerUnit, c.Service, flags, 30)
	})
}

// Scheduler holds the settings from which the systemd unit of a master's kube-scheduler is rendered.
type Scheduler struct{ Service }

// Files returns the systemd unit, with a stop timeout of 30 seconds.
func (s Scheduler) Files() ([]File, error) {
	return collect(func() (File, error) {
		return renderUnit(SchedulerUnit, s.Service, args{
			"bind-address":              "127.0.0.1", // CIS 1.4.2
			"kubeconfig":                SchedulerKubeconfig,
			"authentication-kubeconfig": SchedulerKubeconfig,
			"authorization-kubeconfig":  SchedulerKubeconfig,
			"client-ca-file":            cert("ca"),
			"leader-elect":              "true",
			"profiling":                 "false", // CIS 1.4.1
			"tls-min-version":           "VersionTLS12",
			"tls-cipher-suites":         suites,
		}, 30)
	})
}

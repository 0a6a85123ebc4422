package manifests

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// The names, paths and port of drover's own controller, which runs on the masters.
const (
	ControllerName       = "drover-controller" // of its program, its certificate and its Lease
	ControllerUnit       = ControllerName + ".service"
	ControllerUser       = "drover:controller"
	ControllerKubeconfig = "/etc/kubernetes/drover-controller.conf"
	ControllerPort       = 10271 // health and metrics, plain HTTP on 127.0.0.1 unless Controller.ExposeMetrics

	// ControllerProgram is its binary, which is drover's own.
	ControllerProgram = "/opt/drover/" + ControllerName + "/current/" + ControllerName

	// RenewalLease is the Lease in kube-system by which masters take turns to renew their certificates.
	RenewalLease = "drover-certificates"

	// AddressesName is the ConfigMap in kube-system that has the address of each host, by the host's name.
	// Only these hosts may write as nodes: see HostsRole.
	AddressesName = "drover-addresses"

	// LoadBalancerSecret is the Secret in kube-system that has the settings of the load balancer loop.
	LoadBalancerSecret = "drover-bigip-services"
	// LoadBalancerRests is the ConfigMap in kube-system in which that loop notes freed addresses.
	LoadBalancerRests = "drover-bigip-freed-addresses"
	// LoadBalancerGate is the readiness gate that new pods get in namespaces whose LoadBalancerLabel is "true".
	LoadBalancerGate  = "drover.io/bigip-ready"
	LoadBalancerLabel = "drover.io/bigip-readiness-gate"
)

// Controller renders the systemd unit and the permissions of drover's controller. They do not depend on
// drover's version, so that different versions of drover want the same.
type Controller struct {
	SnapshotEvery       time.Duration // 0 means never
	SnapshotDirectory   string
	SnapshotCommand     []string
	BackupRecipients    []string
	CertificateLifetime time.Duration  // 0 means the controller's default, a year
	ExposeMetrics       []netip.Prefix // with any, it listens on all addresses, and answers these networks
}

// Files returns the systemd unit.
func (c Controller) Files() ([]File, error) {
	flags := []string{"--snapshot-every=" + c.SnapshotEvery.String()}
	if c.SnapshotDirectory != "" {
		flags = append(flags, quote("--snapshot-directory="+c.SnapshotDirectory))
	}
	for _, word := range c.SnapshotCommand {
		flags = append(flags, quote("--snapshot-command="+word))
	}
	for _, key := range c.BackupRecipients {
		flags = append(flags, quote("--backup-recipient="+key))
	}
	if c.CertificateLifetime != 0 {
		flags = append(flags, "--certificate-lifetime="+c.CertificateLifetime.String())
	}
	if len(c.ExposeMetrics) > 0 {
		flags = append(flags, "--listen=:"+strconv.Itoa(ControllerPort))
	}
	for _, network := range c.ExposeMetrics {
		flags = append(flags, "--answer="+network.String())
	}
	return collect(func() (File, error) {
		text, err := render(ControllerUnit, unit{Args: flags})
		return File{ControllerUnitPath, 0o644, text, Restart}, err
	})
}

// ControllerUnitPath is the unit file of the controller.
const ControllerUnitPath = UnitDir + "/" + ControllerUnit

// BackupRecipients returns those of a rendered unit.
func BackupRecipients(unit string) (keys []string) {
	for _, m := range flagLine.FindAllStringSubmatch(unit, -1) {
		if m[1] == "backup-recipient" {
			keys = append(keys, strings.NewReplacer("%%", "%", "$$", "$", `\\`, `\`, `\"`, `"`, `\t`, "\t").Replace(m[2]))
		}
	}
	return keys
}

// Objects returns the roles and bindings of ControllerUser.
func (Controller) Objects() ([]Object, error) {
	return objects("drover-controller.yaml", struct{ User, Lease, Renewal, Addresses string }{ControllerUser, ControllerName, RenewalLease, AddressesName})
}

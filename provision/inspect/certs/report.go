package certs

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/listing"
)

// Report is what `drover certs` shows.
type Report struct {
	SchemaVersion int           `json:"schema_version"`
	Cluster       string        `json:"cluster"`
	Certificates  []Certificate `json:"certificates"` // in the order of the inventory's hosts
	// Problems has a line for each thing to do, with its hosts and its fix.
	Problems []string `json:"problems"`
	// NotRead names the hosts in Unreachable, which has their errors.
	NotRead     []string         `json:"not_read"`
	Unreachable map[string]error `json:"-"`
}

// Certificate is one certificate on one host.
type Certificate struct {
	Host      string    `json:"host"`
	Name      string    `json:"name"`
	Path      string    `json:"path"`
	Subject   string    `json:"subject"`
	NotAfter  time.Time `json:"not_after"`
	DaysLeft  int       `json:"days_left"` // whole days; negative once it has expired
	UsedBy    string    `json:"used_by"`
	RenewedBy Renewer   `json:"renewed_by"`
	// ApplyWithin is the time before its end in which apply has to run, such as "30 days". It is empty if something else
	// renews it, and once that time has begun.
	ApplyWithin string `json:"-"`
}

// Renewer is what renews a certificate, as things are now.
type Renewer string

// The renewers. The days are those of certificates that last a year.
const (
	ByController Renewer = "controller" // drover's controller on the same master, 60 days before the end
	ByKubelet    Renewer = "kubelet"    // after 70 to 90 % of its validity
	ByApply      Renewer = "apply"      // only a `drover apply` in its last 30 days, or later
	ByNothing    Renewer = "nothing"
)

// judgement collects a Report.
type judgement struct {
	Report
	now      time.Time
	late     time.Duration       // the remaining validity at which apply renews
	approver bool                // a controller runs, or may run on a master that was not read
	trusted  []*x509.Certificate // the cluster's CAs, by the masters that were read
	troubles []string            // in the order found
	hosts    map[string][]string // by trouble
}

// judge returns the report of what was seen on the hosts.
func judge(c *inventory.Cluster, seen map[string]found, unreachable map[string]error, now time.Time) Report {
	j := judgement{now: now, hosts: map[string][]string{}, Report: Report{
		SchemaVersion: 1, Cluster: c.Name, Certificates: []Certificate{}, Problems: []string{}, NotRead: []string{}, Unreachable: unreachable,
	}}
	j.late = pki.ScheduleFor(c.CertificateLifetime.Duration()).Late
	j.approver = slices.ContainsFunc(c.KubeMasters, func(m inventory.Host) bool {
		return unreachable[m.Name] != nil || seen[m.Name].running[manifests.ControllerUnit]
	})
	for _, m := range c.KubeMasters {
		j.trusted = append(j.trusted, pki.ParseCertificates([]byte(seen[m.Name].files[pki.CANamed(pki.ClusterCA).Cert.Path].printed))...)
	}
	for _, h := range c.Hosts() {
		switch f := seen[h.Name]; {
		case unreachable[h.Name] != nil:
			j.NotRead = append(j.NotRead, h.Name)
		case len(f.files) == 0:
			j.trouble(h, "there are no certificates: `drover apply` makes them")
		default:
			j.authorities(h, f)
			j.leaves(h, f)
			j.kubelet(h, f)
		}
	}
	for _, text := range j.troubles {
		j.Problems = append(j.Problems, listing.Short(j.hosts[text], 3)+": "+text)
	}
	return j.Report
}

// trouble notes a problem. Hosts with the same one share a line.
func (j *judgement) trouble(h inventory.Host, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	hosts := j.hosts[text]
	if hosts == nil {
		j.troubles = append(j.troubles, text)
	}
	if len(hosts) == 0 || hosts[len(hosts)-1] != h.Name {
		j.hosts[text] = append(hosts, h.Name)
	}
}

// readable returns the certificate at a path. If there is none, it notes that as a problem.
func (j *judgement) readable(h inventory.Host, f found, name, path string) (file, bool) {
	cert, there := f.files[path]
	if !there || cert.damaged {
		j.trouble(h, "%s is absent or damaged: see `drover help certificates`", name)
	}
	return cert, there && !cert.damaged
}

func (j *judgement) add(h inventory.Host, name, path string, cert file, by Renewer) {
	const day = 24 * time.Hour
	left := cert.NotAfter.Sub(j.now)
	if left <= 0 {
		left -= day
	}
	j.Certificates = append(j.Certificates, Certificate{h.Name, name, path, cert.Subject, cert.NotAfter, int(left / day), usedBy(name), by, ""})
}

func (j *judgement) authorities(h inventory.Host, f found) {
	for _, ca := range authorities(h) {
		cert, ok := j.readable(h, f, string(ca.Name), ca.Cert.Path)
		if !ok {
			continue
		}
		j.add(h, string(ca.Name), ca.Cert.Path, cert, ByNothing)
		for _, p := range pki.Lifetime(cert.Description, j.now) {
			j.trouble(h, "%s: see `drover help rotation`", p.Summary)
		}
	}
}

func (j *judgement) leaves(h inventory.Host, f found) {
	if h.Role == inventory.RoleMaster && !f.running[manifests.ControllerUnit] {
		j.trouble(h, "%s does not run, so certificates are not renewed there: run `drover apply`", manifests.ControllerUnit)
	}
	for _, c := range leaves(h) {
		cert, ok := j.readable(h, f, c.Name, c.Cert.Path)
		if !ok {
			continue
		}
		ca := pki.CANamed(c.CA)
		issuer, by := f.files[ca.Cert.Path], ByApply
		switch foreign := c.Foreign(cert.Description, issuer.Description); {
		case issuer.KeyID == "": // reported with the CAs
		case foreign != nil:
			j.trouble(h, "drover did not make %s: %v; `drover apply` replaces it", c.Name, foreign)
		case !cert.NotAfter.Before(issuer.NotAfter): // it ends with its CA
			by = ByNothing
		case !f.keys[ca.Key.Path]:
			j.trouble(h, "%s is absent, so certificates are not renewed there: run `drover apply`", ca.Key.Path)
		case cert.plain && f.running[manifests.ControllerUnit]:
			by = ByController
		}
		j.add(h, c.Name, c.Cert.Path, cert, by)
		switch left := cert.NotAfter.Sub(j.now); {
		case by == ByNothing:
		case left <= 0 || j.now.Before(cert.NotBefore):
			j.trouble(h, "%s is not valid now: `drover apply` renews it", c.Name)
		case left < j.late:
			j.trouble(h, "%s ends within %s: `drover apply` renews it", c.Name, pki.Span(j.late))
		case by == ByApply:
			j.Certificates[len(j.Certificates)-1].ApplyWithin = pki.Span(j.late)
		}
	}
}

func (j *judgement) kubelet(h inventory.Host, f found) {
	for _, k := range kubelets() {
		cert, by := f.files[k.path], ByNothing
		switch _, flaw := pki.JudgeKubelet(cert.printed, h.Name, j.trusted, j.now); {
		case flaw == pki.Unreadable:
			j.trouble(h, "%s is absent or damaged: `drover apply` issues it anew", k.name)
			continue
		case flaw == pki.Expired:
			by = ByApply
			j.trouble(h, "%s has expired: `drover apply` renews it", k.name)
		case flaw != "":
			by = ByApply
			j.trouble(h, "%s is %s: `drover apply` issues it anew", k.name, flaw)
		case !k.rotates(h):
			j.trouble(h, "%s is not renewed: the inventory turns the kubelet's %s off", k.name, k.setting)
		case !f.running[manifests.KubeletUnit]:
			j.trouble(h, "%s does not run, so its certificates are not renewed: run `drover apply`", manifests.KubeletUnit)
		case k.approved && !j.approver:
			j.trouble(h, "%s is not renewed: no master runs %s, which approves it; run `drover apply`", k.name, manifests.ControllerUnit)
		default:
			by = ByKubelet
		}
		j.add(h, k.name, k.path, cert, by)
	}
}

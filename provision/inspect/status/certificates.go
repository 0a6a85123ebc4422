package status

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/listing"
)

// certificates returns a host's leaf certificates, except its kubelet's.
func (o *Observation) certificates(hostname string) []Expiry {
	out := []Expiry{}
	for _, r := range o.Wanted.Resources {
		c, ok := r.(resource.Certificate)
		if !ok || c.Host != hostname {
			continue
		}
		if _, there := o.State.Probes[hostname].Files[c.Cert.Cert.Path]; !there {
			out = append(out, Expiry{Name: c.Cert.Name, Why: "absent"})
			continue
		}
		desc, err := pki.Describe([]byte(o.State.Probes[hostname].Texts[c.Cert.Cert.Path]))
		if err != nil {
			out = append(out, Expiry{Name: c.Cert.Name, Why: "unreadable"})
			continue
		}
		e := o.expiry(c.Cert.Name, desc)
		if left := desc.NotAfter.Sub(o.Source.Now()); left < pki.ScheduleFor(c.Cert.Leaf.Validity).Late {
			e.EndsIn = pki.Span(left)
		}
		out = append(out, e)
	}
	return out
}

// kubeletCertificates returns the certificates of a host's kubelet, if its probe has read them.
func (o *Observation) kubeletCertificates(hostname string) (out []Expiry) {
	snap := o.State.Probes[hostname]
	var trusted []*x509.Certificate
	if o.State.CAHolder != "" {
		trusted = o.State.Access.Bundle.Issuers(pki.ClusterCA)
	}
	for _, f := range pki.KubeletFiles() {
		if snap.Scope == nil || !snap.Scope.Covers(probe.Scope{Paths: []string{f.Path}}) {
			continue
		}
		end, flaw := pki.JudgeKubelet(snap.Texts[f.Path], hostname, trusted, o.Source.Now())
		e := Expiry{Name: f.Name}
		if !end.IsZero() {
			e = o.expiry(f.Name, pki.Description{NotAfter: end})
		}
		switch _, there := snap.Files[f.Path]; {
		case !there:
			e.Why = "absent"
		case flaw == pki.Overdue:
			e.EndsIn = pki.Span(end.Sub(o.Source.Now()))
		case flaw != pki.Expired:
			e.Why = string(flaw)
		}
		e.kubelet = true
		out = append(out, e)
	}
	return out
}

func (o *Observation) expiry(name string, d pki.Description) Expiry {
	const day = 24 * time.Hour
	left := d.NotAfter.Sub(o.Source.Now())
	if left <= 0 {
		left -= day
	}
	return Expiry{Name: name, NotAfter: d.NotAfter.UTC(), DaysLeft: int(left / day), ended: left <= 0}
}

// certificateProblems returns the problems of the hosts' certificates. Hosts with the same one share a line.
func (s Status) certificateProblems() (ps problems) {
	hosts := map[problem][]string{}
	for _, h := range s.Hosts {
		if s.isRefused(h.Name) || h.isBare() || h.isNew() { // reported as that
			continue
		}
		for _, c := range h.Certificates {
			p := problem{fix: "`drover apply` renews it"}
			switch {
			case c.Why == string(pki.NotYetValid):
				p.harm, p.text, p.fix = harmOf(s, c), "is "+c.Why, "check the clocks, here and there; `drover apply` issues it anew"
			case c.Why != "":
				p.harm, p.text, p.fix = harmOf(s, c), "is "+c.Why, "`drover apply` issues it anew"
			case c.ended:
				p.harm, p.text = harmOf(s, c), "has expired"
			case c.EndsIn != "":
				p.harm, p.text = harmLater, "ends in "+c.EndsIn
			default:
				continue
			}
			p.text = fmt.Sprintf("the certificate %s %s", c.Name, p.text)
			if hosts[p] == nil {
				ps = append(ps, p)
			}
			hosts[p] = append(hosts[p], h.Name)
		}
	}
	slices.SortStableFunc(ps, func(a, b problem) int { return strings.Compare(a.text, b.text) })
	for i, p := range ps {
		ps[i].text = listing.Short(hosts[p], maxCauses) + ": " + p.text
	}
	return ps
}

// harmOf ranks a certificate that does not work. The end of a master's own explains the state of etcd and the API. It
// comes before them, unless `drover apply` cannot renew it before something else is mended.
func harmOf(s Status, c Expiry) harm {
	if c.kubelet || !c.ended || len(s.Refusals) > 0 || slices.ContainsFunc(s.Authorities, func(ca Expiry) bool { return ca.ended }) {
		return harmHost
	}
	if _, gone := s.masters(); len(gone) > 0 {
		return harmHost
	}
	return harmCause
}

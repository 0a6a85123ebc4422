package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/steps/webhooks"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/listing"
)

func (r *recovering) warnf(format string, a ...any) {
	r.p.Warnings = append(r.p.Warnings, fmt.Sprintf(format, a...))
}

// mostNamed is how many names a warning lists, except that of the pods that end.
const mostNamed = 10

// warn says what is lost, and what the operator has to do by hand.
func (r *recovering) warn() {
	if r.dropsSide() {
		r.warnf("%s. The cluster loses what only %s had, such as pods: those data are saved in %s there",
			r.etcd.Agreement, strings.Join(r.dropped(), ", "), snapshot.DroppedDir)
	}
	if r.From == nil {
		r.warnf("%s becomes the only member of etcd. Writes that had not reached it are lost, also if they were acknowledged: "+
			"those of the last second before the loss or, if it was cut off or down earlier, all since then", r.survivor.Name)
	} else {
		r.warnOfBackup()
	}
	r.warnOfWebhooks()
	if names := r.running(); len(names) > 0 {
		r.warnf("%s: stopped, with etcd's data kept. After `drover reset %s`, `drover apply` lets them join", strings.Join(names, ", "), strings.Join(names, " "))
	}
	var gone, out []string
	for _, m := range r.gone {
		gone = append(gone, m.Name)
	}
	if slices.Sort(gone); len(gone) > 0 {
		harm := "serve the former cluster"
		if len(r.in.Cluster.ServingBigIPs()) > 0 {
			harm += ", and may change the BIG-IPs' pools"
		}
		r.warnf("keep the machines that were %s off, or wipe their disks: if they come back, they %s until `drover apply` stops them", strings.Join(slices.Compact(gone), ", "), harm)
	}
	if endpoint := r.in.Cluster.API.Endpoint; endpoint != "" {
		for _, name := range slices.Sorted(maps.Keys(r.member.Lost)) {
			out = append(out, fmt.Sprintf("%s (%s)", apiPort(r.member.Lost[name]), name))
		}
		r.warnf("drover does not manage the load balancer %s. Before you go on, take these out of it: %s. It must have only %s",
			endpoint, strings.Join(out, ", "), apiPort(r.survivor.Address))
	} else if missed := slices.Sorted(maps.Keys(r.in.Unreachable)); len(missed) > 0 {
		r.warnf("the load balancers of %s keep the former masters: run `drover apply` when these hosts are back", listing.Short(missed, mostNamed))
	}
}

// warnOfWebhooks names the admission webhooks that may refuse the recovery's writes.
func (r *recovering) warnOfWebhooks() {
	switch names := webhooks.Names(r.webhooks, webhooks.InTheWay); {
	case r.SetWebhooksAside:
		if all := webhooks.Names(r.webhooks, webhooks.FailClosed); all != "" {
			r.warnf("these webhooks are not asked about the writes of drover and the control plane during the recovery: %s", all)
		}
	case r.webhooksErr != nil:
		r.warnf("%s", diag.FixInline.Join("the admission webhooks could not be read, and one that fails closed may stop the recovery: "+r.webhooksErr.Error(), r.pastWebhooks()))
	case names != "":
		r.warnf("%s", diag.FixInline.Join("these admission webhooks fail closed, and stop the recovery unless their pods answer: "+names, r.pastWebhooks()))
	}
}

// pastWebhooks returns the fix for a webhook that does not answer.
func (r *recovering) pastWebhooks() string {
	o := r.Operation
	o.SetWebhooksAside = true
	return o.command() + " goes on without asking them, and leaves them as they were"
}

// warnOfBackup names what the restore takes back.
func (r *recovering) warnOfBackup() {
	file, contents := r.From.file, r.From.contents
	r.warnf("the cluster goes back to %s, on %s. Everything that was written since is lost, and what was deleted since comes back, such as rights that were taken away",
		listing.Minute(file.Manifest.Taken), r.survivor.Name)
	kept := map[string]bool{}
	for _, p := range contents.Pods {
		kept[p.UID] = true
	}
	var joined, distrust []string
	ca := pki.CAs()[0].Cert.Path
	for _, node := range slices.Sorted(maps.Keys(r.pods)) {
		var ending []string
		for _, p := range r.pods[node] {
			if !kept[p.UID] {
				ending = append(ending, p.Namespace+"/"+p.Name)
			}
		}
		if len(ending) > 0 {
			r.warnf("on %s, these pods were made since the backup, and end: %s", node, strings.Join(ending, ", "))
		}
		if !slices.Contains(contents.Nodes, node) {
			joined = append(joined, node)
		}
		if have := r.in.Observed.Probes[node].Files[ca].SHA256; have != "" && have != file.Keys.Digest(ca) {
			distrust = append(distrust, node)
		}
	}
	if unseen := slices.Sorted(maps.Keys(r.in.Unreachable)); len(unseen)+len(r.podErrs) > 0 {
		unseen = slices.AppendSeq(unseen, maps.Keys(r.podErrs))
		slices.Sort(unseen)
		r.warnf("the pods on %s could not be listed: those that were made since the backup end, too", listing.Short(unseen, mostNamed))
	}
	if len(joined) > 0 {
		r.warnf("the backup has no Node of %s: `drover apply` makes it again", listing.Short(joined, mostNamed))
	}
	_, unproven := identity.BackupOrigin(r.in.Cluster, r.in.Observed.Probes, file.Manifest.CA, "") // but for the operator's word
	if len(distrust) > 0 || unproven != nil || r.From.otherKey(r.in.Observed.Probes[r.survivor.Name]) != "" {
		r.warnf("the cluster gets the keys of the backup again. If one was rotated since because others have it, rotate it anew. " +
			"Kubeconfigs and tokens of newer keys end, and pods that run on with them must be restarted")
	}
	if len(distrust) > 0 {
		r.warnf("%s has another %s than the backup: such a host may not reach the API until `drover apply` has run, so run that at once", listing.Short(distrust, mostNamed), ca)
	}
	c := r.in.Cluster
	if recorded := r.in.Observed.Probes[r.survivor.Name].Texts[versions.Path] != ""; !recorded && !(c.Calico.Where.Written("version") && c.CoreDNS.Where.Written("version")) {
		r.warnf("only the masters knew the versions of Calico and CoreDNS. The next apply runs %s and %s: if the cluster had others, write them into the inventory first",
			c.Calico.Version, c.CoreDNS.Version)
	}
	if len(contents.Unreadable) > 0 {
		r.warnf("no key of the backup decrypts the Secrets %s: the API server does not become ready with them", listing.Short(contents.Unreadable, mostNamed))
	}
}

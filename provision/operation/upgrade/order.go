package upgrade

import (
	"context"
	"slices"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
)

// This file orders an upgrade. The new releases are unpacked on all hosts and tried on a master, and a snapshot is
// taken, before anything is stopped. Then etcd is upgraded on all masters, then the API servers, then the controller
// managers and schedulers. The node components follow in waves. Deployments and DaemonSets come last.

// parts are the resources that an upgrade puts in order.
type parts struct {
	releases  map[string][]plan.ID // the steps that unpack new versions, by host
	units     map[string][]plan.ID // the systemd units of all hosts, by unit name
	hosts     []string             // the hosts with a kubelet, in the inventory's order
	workloads []plan.ID            // Deployments and DaemonSets
	objects   []plan.ID            // all other API objects
}

func partsOf(wanted resource.Set) parts {
	p := parts{units: map[string][]plan.ID{}, releases: map[string][]plan.ID{}}
	for i, r := range wanted.Resources {
		id := wanted.Items[i].ID
		switch r := r.(type) {
		case resource.Release:
			p.releases[r.Host] = append(p.releases[r.Host], id)
		case resource.Unit:
			p.units[r.Name] = append(p.units[r.Name], id)
			if r.Name == manifests.KubeletUnit {
				p.hosts = append(p.hosts, r.Host)
			}
		case resource.Object:
			if kind := r.Object.GetKind(); kind == "Deployment" || kind == "DaemonSet" {
				p.workloads = append(p.workloads, id)
			} else {
				p.objects = append(p.objects, id)
			}
		}
	}
	return p
}

// gets reports whether a host gets a new release of one of the programs.
func (p parts) gets(host string, programs ...string) bool {
	return slices.ContainsFunc(programs, func(program string) bool { return slices.Contains(p.releases[host], resource.ReleaseID(host, program)) })
}

// inOrder adds the steps of the upgrade, and the dependencies that order it. Without them everything would change at once.
func (u *upgrading) inOrder() error {
	parts := partsOf(u.p.Wanted)
	first, then, notReady := u.split(parts)
	// This gate checks nothing. It is a barrier: it waits for the steps in its Again list, which unpack the
	// releases.
	releases := resource.Gate{
		Name: "releases", What: "all hosts to have the new releases", Limit: time.Minute,
		Check: func(context.Context, *cluster.Client) error { return nil },
	}
	for _, host := range parts.hosts {
		if !slices.Contains(notReady, host) { // there, a full disk could block the upgrade
			releases.Again = append(releases.Again, parts.releases[host]...)
		}
	}
	// It is listed first, so that the plan begins with the releases, in the order of the hosts.
	wanted, last := &u.p.Wanted, []plan.ID{releases.Item().ID}
	wanted.Resources, wanted.Items = slices.Concat([]resource.Resource{releases}, wanted.Resources), slices.Concat([]plan.Item{releases.Item()}, wanted.Items)
	trials, err := u.trials()
	if err != nil {
		return err
	}
	last = u.secure(append(last, trials...))
	if u.minor.Component == versions.Calico { // its resource definitions and roles
		u.after(last, parts.objects...)
	}
	enable, cancel := u.downgrade()
	if last = u.add(last, enable...); len(enable) > 0 { // the earlier version starts with no snapshot from before this
		last = u.add(last, u.snapshot("etcd-"+versions.Minor(u.minor.To), false)...)
	}
	last = u.after(last, parts.units[manifests.EtcdUnit]...)
	last = u.after(u.add(last, cancel...), parts.units[manifests.APIServerUnit]...)
	last = u.after(last, slices.Concat(parts.units[manifests.ControllerManagerUnit], parts.units[manifests.SchedulerUnit])...)
	if last, err = u.inWaves(parts, first, then, last); err != nil {
		return err
	}
	for _, host := range notReady {
		u.node(host, last)
	}
	u.after(last, parts.workloads...)
	u.p.After(u.earlier)
	return nil
}

// after has resources wait for those in last, and returns them.
func (u *upgrading) after(last []plan.ID, ids ...plan.ID) []plan.ID {
	for _, id := range ids {
		u.earlier[id] = slices.Concat(u.earlier[id], last)
	}
	return ids
}

// add adds steps that wait for those in last. It returns what comes last then: their IDs, or last if there are none.
func (u *upgrading) add(last []plan.ID, steps ...resource.Resource) []plan.ID {
	if len(steps) == 0 {
		return last
	}
	u.p.Add(steps...)
	var ids []plan.ID
	for _, item := range u.p.Wanted.Items[len(u.p.Wanted.Items)-len(steps):] {
		ids = append(ids, item.ID)
	}
	return u.after(last, ids...)
}

// node orders one host's node components, and returns their IDs. runc, the CNI plugins and containerd wait for the steps
// in last. The kubelet follows containerd, and kube-proxy the kubelet.
func (u *upgrading) node(host string, last []plan.ID) []plan.ID {
	containerd, kubelet := resource.UnitID(host, manifests.ContainerdUnit), resource.UnitID(host, manifests.KubeletUnit)
	return slices.Concat(
		u.after(last, resource.ArtifactID(host, "runc"), resource.ArtifactID(host, "cni-plugins"), containerd),
		u.after([]plan.ID{containerd}, kubelet), u.after([]plan.ID{kubelet}, resource.UnitID(host, manifests.KubeProxyUnit)),
	)
}

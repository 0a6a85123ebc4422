package bigiptest

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// PairOptions describe the sync-failover group of a pair.
type PairOptions struct {
	Group    string // its name; default "failover"
	AutoSync bool   // each write reaches the peer at once
	// OtherPending gives the units a sync-only group that always has changes pending, as datasync-global-dg often has.
	OtherPending bool
	// Lag is how many readings of the status say "Not All Devices Synced" after each sync.
	Lag int
}

type group struct {
	PairOptions
	units   [2]*Device
	active  *Device
	pending map[*Device]bool   // the units with changes that their peer lacks
	commits map[*Device]commit // the last change that each unit has
	synced  commit             // the last that both had
	lagging int
}

// commit is a change of the configuration. The clock of a group counts seconds, and each change takes one.
type commit struct {
	by *Device
	at int
}

// Pair makes two devices with different hostnames a pair, of which a is active and gives b its
// configuration. Call it before either is in use. Users, tokens, health and what is saved stay each
// unit's own. Unverified: the standby accepts writes, which the next sync to it overwrites.
func Pair(a, b *Device, o PairOptions) {
	if o.Group == "" {
		o.Group = "failover"
	}
	g := &group{PairOptions: o, units: [2]*Device{a, b}, active: a, pending: map[*Device]bool{}, commits: map[*Device]commit{a: {a, 0}}}
	a.group, b.group, b.mu = g, g, a.mu
	g.sync(a)
	g.lagging = 0
	b.saved = b.store.snapshot()
}

// Failover makes the other unit of the pair active. It does nothing on a standalone device.
func (d *Device) Failover() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.group != nil {
		d.group.failover()
	}
}

func (d *Device) active() bool {
	return d.faults.phase != Off && (d.group == nil || d.group.active == d)
}

func (d *Device) units() []*Device {
	if d.group == nil {
		return []*Device{d}
	}
	return d.group.units[:]
}

func (g *group) peer(d *Device) *Device {
	if d == g.units[0] {
		return g.units[1]
	}
	return g.units[0]
}

func (g *group) connected() bool {
	return g.units[0].faults.phase != Off && g.units[1].faults.phase != Off
}

func (g *group) failover() {
	g.active = g.peer(g.active)
	for _, d := range g.units {
		d.notify()
	}
}

func (g *group) wrote(d *Device, changes []change) {
	g.commits[d] = commit{d, max(g.commits[d].at, g.commits[g.peer(d)].at) + 1}
	switch to := g.peer(d); {
	case !g.AutoSync || !g.connected():
		g.pending[d] = true
	case len(g.pending) > 0:
		g.sync(d)
	default:
		for _, c := range changes {
			to.store.copyFrom(d.store, c.key)
		}
		to.store.commit()
		to.notify()
		g.commits[to], g.synced, g.lagging = g.commits[d], g.commits[d], g.Lag
	}
}

// sync gives the peer the configuration of a unit.
func (g *group) sync(from *Device) {
	to := g.peer(from)
	for _, o := range append(to.store.snapshot(), from.store.snapshot()...) {
		to.store.copyFrom(from.store, o.key())
	}
	to.store.commit()
	to.notify()
	clear(g.pending)
	g.commits[to], g.synced, g.lagging = g.commits[from], g.commits[from], g.Lag
}

// configSync runs "config-sync to-group G" or "from-group". Unverified: without a connection to the
// peer it succeeds and does nothing, so that only the sync status tells.
func (d *Device) configSync(args []string) error {
	args = slices.DeleteFunc(args, func(a string) bool { return a == "config-sync" || a == "force-full-load-push" })
	g := d.group
	switch {
	case len(args) != 2 || args[0] != "to-group" && args[0] != "from-group":
		return badRequest("config-sync needs to-group or from-group, and a device group")
	case g == nil || strings.TrimPrefix(args[1], "/Common/") != g.Group:
		return invalid("01070734:3: Configuration error: Device group (%s) not found in device group sync", args[1])
	case !g.connected():
	case args[0] == "to-group":
		g.sync(d)
	default:
		g.sync(g.peer(d))
	}
	return nil
}

// readCluster answers a GET below cm.
func readCluster(c *call) (any, error) {
	d := c.device
	var devices, groups []props
	for _, unit := range d.units() {
		name := unit.options.Hostname
		devices = append(devices, clusterObject(c, "cm/device", name, props{
			"hostname": name, "version": unit.options.Version, "selfDevice": fmt.Sprint(unit == d), "failoverState": unit.failoverState(),
		}))
	}
	groups = append(groups, clusterObject(c, "cm/device-group", "device_trust_group", props{"type": "sync-only", "autoSync": "enabled"}))
	if g := d.group; g != nil {
		groups = append(groups, clusterObject(c, "cm/device-group", g.Group, props{
			"type": "sync-failover", "autoSync": map[bool]string{true: "enabled", false: "disabled"}[g.AutoSync],
			"fullLoadOnSync": "false", "saveOnAutoSync": "false", "networkFailover": "enabled",
		}))
	}
	switch c.path {
	case "cm/device":
		return collection(c, c.path, devices), nil
	case "cm/device-group":
		return collection(c, c.path, groups), nil
	case "cm/failover-status":
		color := map[bool]string{true: "green", false: "gray"}[d.active()]
		return status(c, props{"color": color, "status": strings.ToUpper(d.failoverState()), "summary": "1/1 " + d.failoverState()}), nil
	case "cm/sync-status":
		return status(c, d.syncStatus()), nil
	}
	if g := d.group; g != nil && c.path == "cm/device-group/~Common~"+g.Group+"/stats" {
		rows := props{}
		when := func(c commit) string { return time.Unix(1e9+int64(c.at), 0).UTC().Format("2006-01-02T15:04:05.000Z") }
		name := func(d *Device) string { return "/Common/" + d.options.Hostname }
		for _, unit := range g.units {
			rows["https://localhost/mgmt/tm/cm/device-group/~Common~"+g.Group+"/~Common~"+g.Group+":"+escape(name(unit))+"/stats"] = nested(props{
				"device": name(unit), "devicegroup": "/Common/" + g.Group, "commitIdOriginator": name(g.commits[unit].by), "commitIdTime": when(g.commits[unit]),
				"lssOriginator": name(g.synced.by), "lssTime": when(g.synced),
			})
		}
		return nested(rows), nil
	}
	for _, o := range append(devices, groups...) {
		if o["selfLink"] == c.link(c.path) {
			return o, nil
		}
	}
	return nil, notRegistered(c.request.URL.Path)
}

func clusterObject(c *call, collection, name string, p props) props {
	p["kind"], p["generation"], p["selfLink"] = kindName(collection, "state"), 1, c.link(collection+"/~Common~"+name)
	return identify(p, "/Common/"+name)
}

func (d *Device) failoverState() string {
	switch {
	case d.faults.phase == Off:
		return "offline"
	case d.active():
		return "active"
	}
	return "standby"
}

func (d *Device) syncStatus() props {
	g := d.group
	if g == nil {
		return props{"color": "green", "mode": "standalone", "status": "Standalone", "summary": " "}
	}
	color, state, summary := "green", "In Sync", "All devices in the device group are in sync"
	conflict := fmt.Sprintf("There is a possible change conflict between %s and %s.", g.units[0].options.Hostname, g.units[1].options.Hostname)
	var texts []string
	add := func(group string, from *Device) {
		if texts = append(texts, fmt.Sprintf("%s (%s): %s", group, state, summary)); from != nil {
			texts = append(texts, fmt.Sprintf(" - Recommended action: Synchronize %s to group %s", from.options.Hostname, group))
		}
	}
	switch {
	case !g.connected():
		color, state, summary = "red", "Disconnected", " "
		add(g.Group, nil)
	case len(g.pending) > 0: // Unverified: that these are the words for changes on one unit, and the advice for changes on both.
		color, state, summary = "red", "Changes Pending", conflict
		add(g.Group, slices.MaxFunc(g.units[:], func(a, b *Device) int { return g.commits[a].at - g.commits[b].at }))
	case g.lagging > 0:
		g.lagging--
		color, state, summary = "yellow", "Not All Devices Synced", g.peer(g.synced.by).options.Hostname+" did not receive last sync successfully"
		add(g.Group, nil)
	case !g.OtherPending: // while another group is pending, one that is in sync is left out
		add(g.Group, nil)
	}
	if g.OtherPending && g.connected() {
		color, state, summary = "red", "Changes Pending", conflict
		add("datasync-global-dg", g.units[1])
	}
	const details = "https://localhost/mgmt/tm/cm/syncStatus/0/details"
	lines := props{}
	for i, line := range texts {
		lines[fmt.Sprint(details, "/", i)] = nested(props{"details": line})
	}
	return props{"color": color, "mode": "high-availability", "status": state, "summary": summary, details: nested(lines)}
}

package bigiptest

import (
	"strings"
)

// Stats are the counters of a member or of a virtual server. A pool's are the sum of its members'.
type Stats struct {
	Connections      int64 // open now
	TotalConnections int64
	Requests         int64 // Unverified: that a virtual server without an HTTP profile reports 0
	BytesIn          int64
	BytesOut         int64
}

// SetStats sets the counters of a pool's member or, if member is empty, of a virtual server.
func (d *Device) SetStats(poolOrVirtual, member string, s Stats) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stats[key{poolOrVirtual, member}] = s
}

// row is the stats of one object, before its counters are known.
type row struct {
	uri     string
	side    string
	values  props
	noHTTP  bool          // it is a virtual server that counts no requests
	sources map[key]Stats // what is added up, by the arguments of Options.Stats
}

func readStats(c *call, k *kind, objects []*object, suffix string) (any, error) {
	if k.path != pools && k.path != members && k.path != virtuals {
		return nil, badRequest("Found unexpected URI stats.")
	}
	var rows []row
	for _, o := range objects {
		r := c.device.rowOf(o)
		if suffix == "stats" && c.major() < 14 { // the name comes twice
			r.uri += "/" + escape(o.path)
		}
		rows = append(rows, r)
	}
	return later(func() any {
		reply, all := props{"kind": k.name(suffix), "selfLink": c.link(c.path)}, props{}
		for _, r := range rows {
			r.count(c.device.options.Stats)
			stats := nested(r.values)
			stats["kind"], stats["selfLink"] = k.name("stats"), c.link(r.uri+"/stats")
			all["https://localhost/mgmt/tm/"+r.uri+"/stats"] = props{"nestedStats": stats}
		}
		if len(all) > 0 {
			reply["entries"] = all
		}
		return reply
	}), nil
}

func (d *Device) rowOf(o *object) row {
	r := row{uri: o.uri(), side: "serverside", sources: map[key]Stats{}}
	var all []Member
	enabled := true
	switch o.kind.path {
	case members:
		m := d.memberOf(o)
		node, _, _ := splitPort(o.path)
		all, enabled = []Member{m}, m.Session != "user-disabled"
		r.sources[key{o.pool, o.path}] = Stats{}
		r.values = props{
			"addr": o.text("address"), "port": int(m.Addr.Port()), "nodeName": node, "poolName": o.pool,
			"monitorRule": monitorRule(d.store, o), "monitorStatus": m.State,
			"sessionStatus": strings.TrimPrefix(strings.Replace(m.Session, "user-enabled", "enabled", 1), "monitor-"),
		}
	case pools:
		all = d.poolOf(o).Members
		active, available := 0, 0
		for _, m := range all {
			r.sources[key{o.path, m.Name}] = Stats{}
			if m.Available() {
				available++
			}
			if m.Accepts() {
				active++
			}
		}
		r.values = props{
			"tmName": o.path, "monitorRule": o.text("monitor"), "minActiveMembers": o.number("minActiveMembers"),
			"memberCnt": len(all), "activeMemberCnt": active, "availableMemberCnt": available,
		}
	case virtuals:
		if pool := d.store.get(key{pools, o.text("pool")}); pool != nil {
			all = d.poolOf(pool).Members
		}
		r.side, enabled = "clientside", o.props["enabled"] == true
		r.sources[key{o.path, ""}], r.noHTTP = Stats{}, !virtualOf(d.store, o).HTTP
		destination := o.text("destination")
		r.values = props{"tmName": o.path, "destination": destination[strings.LastIndex(destination, "/")+1:]}
	}
	for k := range r.sources {
		r.sources[k] = d.stats[k]
	}
	r.values["status.availabilityState"], r.values["status.statusReason"] = availability(all)
	if r.values["status.enabledState"] = "enabled"; !enabled {
		r.values["status.enabledState"] = "disabled"
	}
	return r
}

// availability returns the state of the best of the members. Unverified: the texts of the reasons.
func availability(all []Member) (state, reason string) {
	state, reason = "offline", "No pool member is available"
	for _, m := range all {
		switch m.State {
		case "up":
			return "available", "A pool member is available"
		case "unchecked", "checking":
			state, reason = "unknown", "No service check has given a result"
		}
	}
	return state, reason
}

func (r row) count(ask func(poolOrVirtual, member string) Stats) {
	var sum Stats
	for k, s := range r.sources {
		if ask != nil {
			s = ask(k.space, k.path)
		}
		sum.Connections += s.Connections
		sum.TotalConnections += s.TotalConnections
		sum.Requests += s.Requests
		sum.BytesIn += s.BytesIn
		sum.BytesOut += s.BytesOut
	}
	r.values[r.side+".curConns"], r.values[r.side+".totConns"] = sum.Connections, sum.TotalConnections
	r.values[r.side+".bitsIn"], r.values[r.side+".bitsOut"] = 8*sum.BytesIn, 8*sum.BytesOut
	if r.values["totRequests"] = sum.Requests; r.noHTTP {
		r.values["totRequests"] = 0
	}
}

// nested returns values as stats have them: a text as its description, a number as its value.
func nested(values props) props {
	all := props{}
	for name, v := range values {
		switch v.(type) {
		case string:
			all[name] = props{"description": v}
		case props:
			all[name] = props{"nestedStats": v}
		default:
			all[name] = props{"value": v}
		}
	}
	return props{"entries": all}
}

package bigiptest

import (
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
)

func read(c *call, t target) (any, error) {
	o, err := t.find(c)
	if err != nil {
		return nil, err
	}
	query := c.request.URL.Query()
	var listed []*object
	if o == nil {
		if listed, err = list(c, t, query.Get("$filter")); err != nil {
			return nil, err
		}
	}
	switch {
	case t.rest == "stats" && o != nil:
		return readStats(c, t.kind, []*object{o}, "stats")
	case t.rest == "stats":
		return readStats(c, t.kind, listed, "collectionstats")
	case t.kind.path == virtuals && t.rest == "profiles":
		return collection(c, virtuals+"/profiles", attachedProfiles(c, o)), nil
	case t.kind.path == virtuals && t.rest == "policies":
		return collection(c, virtuals+"/policies", nil), nil
	case t.rest != "":
		return nil, badRequest("Found unexpected URI %s.", t.rest)
	case o != nil:
		return selected(render(c, o), query.Get("$select")), nil
	}
	listed, paging, err := page(c, listed, query)
	if err != nil {
		return nil, err
	}
	var items []props
	for _, o := range listed {
		items = append(items, selected(render(c, o), query.Get("$select")))
	}
	reply := collection(c, t.kind.path, items)
	maps.Copy(reply, paging)
	return reply, nil
}

// list returns the objects of a collection that the user sees. The only filter is that by partition,
// as on a device.
func list(c *call, t target, filter string) ([]*object, error) {
	only := ""
	if words := strings.Fields(filter); len(words) == 3 && words[0] == "partition" && words[1] == "eq" {
		only = strings.Trim(words[2], "'")
		if err := c.user.mayRead(only); err != nil {
			return nil, err
		}
	} else if filter != "" {
		return nil, badRequest("Query parameter $filter is invalid: %s", filter) // Unverified: the text.
	}
	if c.phase == Loading { // Unverified: only single objects have been seen to be missing.
		return nil, nil
	}
	if only != "" && c.device.store.get(key{partitions, only}) == nil { // Unverified for a read.
		return nil, badRequest("The requested folder (/%s) was not found.", only)
	}
	return slices.DeleteFunc(c.device.store.list(t.kind.space+t.pool), func(o *object) bool {
		p := partitionOf(o.path)
		return o.kind.path != t.kind.path || !c.user.reads(p) || only != "" && p != only
	}), nil
}

// page applies $top and $skip, and returns the properties that they add to a collection.
func page(c *call, all []*object, query url.Values) ([]*object, props, error) {
	bounds := map[string]int{"$top": len(all)}
	for _, name := range []string{"$top", "$skip"} {
		if query.Has(name) {
			n, err := strconv.ParseUint(query.Get(name), 10, 31)
			if err != nil || n == 0 && name == "$top" {
				return nil, nil, badRequest("Query parameter %s is invalid: %s", name, query.Get(name))
			}
			bounds[name] = int(n)
		}
	}
	top, skip := bounds["$top"], bounds["$skip"]
	part := all[min(skip, len(all)):min(skip+top, len(all))]
	if !query.Has("$top") {
		return part, nil, nil
	}
	paging := props{
		"currentItemCount": len(part), "itemsPerPage": top, "pageIndex": skip/top + 1, "startIndex": skip + 1,
		"totalItems": len(all), "totalPages": (len(all) + top - 1) / top,
	}
	if skip+top < len(all) {
		next := maps.Clone(query)
		next.Set("$skip", strconv.Itoa(skip+top))
		next.Set("ver", c.device.options.Version)
		paging["nextLink"] = fmt.Sprintf("https://localhost%s?%s", c.request.URL.EscapedPath(), next.Encode())
	}
	return part, paging, nil
}

func selected(p props, names string) props {
	if names != "" {
		keep := strings.Split(names, ",")
		maps.DeleteFunc(p, func(name string, _ any) bool { return !slices.Contains(keep, name) })
	}
	return p
}

// collection has no "items" if it is empty.
func collection(c *call, kind string, items []props) props {
	reply := props{"kind": kindName(kind, "collectionstate"), "selfLink": c.link(strings.ReplaceAll(c.path, "%", "%25"))}
	if len(items) > 0 {
		reply["items"] = items
	}
	return reply
}

func escape(path string) string {
	return strings.ReplaceAll(strings.ReplaceAll(path, "/", "~"), "%", "%25")
}

// uri returns the path of an object below /mgmt/tm.
func (o *object) uri() string {
	if o.pool != "" {
		return pools + "/" + escape(o.pool) + "/members/" + escape(o.path)
	}
	return o.kind.path + "/" + escape(o.path)
}

// identify adds the properties that name an object.
func identify(p props, fullPath string) props {
	p["name"], p["fullPath"] = path.Base(fullPath), fullPath
	switch folder := path.Dir(fullPath); folder {
	case ".":
	case "/":
		p["subPath"] = "/"
	default:
		partition, subPath, nested := strings.Cut(folder[1:], "/")
		if p["partition"] = partition; nested {
			p["subPath"] = subPath
		}
	}
	return p
}

func render(c *call, o *object) props {
	p := make(props, len(o.props)+8)
	maps.Copy(p, o.props)
	identify(p, o.path)
	p["kind"], p["generation"], p["selfLink"] = o.kind.name("state"), o.generation, c.link(o.uri())
	if rule := o.text("monitor"); strings.HasPrefix(rule, "/") && c.major() < 15 {
		p["monitor"] = rule + " "
	}
	switch o.kind.space {
	case folders:
		if g := c.device.group; g != nil && p["inheritedDevicegroup"] == "true" {
			p["deviceGroup"] = "/Common/" + g.Group
		}
	case monitors:
		p["generation"] = 0
	case nodes, members:
		p["session"], p["state"] = c.device.condition(o)
	case pools:
		p["membersReference"] = subcollection(c, o, "members", func() (items []props) {
			for _, m := range c.device.store.list(members + o.path) {
				items = append(items, render(c, m))
			}
			return items
		})
	case virtuals:
		delete(p, "profiles")
		p["profilesReference"] = subcollection(c, o, "profiles", func() []props { return attachedProfiles(c, o) })
		p["policiesReference"] = subcollection(c, o, "policies", func() []props { return nil })
		if pool := o.text("pool"); pool != "" {
			p["poolReference"] = props{"link": c.link(pools + "/" + escape(pool))}
		}
	}
	return p
}

func subcollection(c *call, o *object, name string, items func() []props) props {
	p := props{"link": c.link(o.uri() + "/" + name), "isSubcollection": true}
	if c.request.URL.Query().Get("expandSubcollections") == "true" {
		if list := items(); len(list) > 0 {
			p["items"] = list
		}
	}
	return p
}

func attachedProfiles(c *call, virtual *object) []props {
	var items []props
	for _, entry := range entries(virtual.props["profiles"]) {
		profile := c.device.store.get(key{profiles, text(entry["name"])})
		items = append(items, identify(props{
			"kind": kindName(virtuals+"/profiles", "state"), "generation": virtual.generation, "context": entry["context"],
			"selfLink": c.link(virtual.uri() + "/profiles/" + escape(profile.path)), "nameReference": props{"link": c.link(profile.uri())},
		}, profile.path))
	}
	return items
}

package bigiptest

import (
	"cmp"
	"net/http"
	"strings"
)

// readSystem answers a GET of what is no object of the configuration.
func readSystem(c *call) (any, error) {
	o := c.device.options
	ready, phase := "yes", "running"
	if c.phase == Loading {
		ready, phase = "no", "base"
	}
	switch c.path {
	case "auth/user/" + c.user.name:
		return props{"name": c.user.name, "partitionAccess": []props{{"name": cmp.Or(c.user.partition, "all-partitions"), "role": c.user.role}}}, nil
	case "/mgmt/shared/echo", "/mgmt/shared/echo/available", "sys/available", "cm/available":
		return props{}, nil
	case "sys":
		return collection(c, c.path, []props{{"reference": props{"link": c.link("sys/version")}}}), nil
	case "sys/version":
		return status(c, props{
			"Build": "0.0.4", "Date": "Thu Aug 24 12:00:00 PDT 2023", "Edition": "Final", "Product": "BIG-IP", "Title": "Main Package", "Version": o.Version,
		}), nil
	case "sys/ready":
		return status(c, props{"configReady": ready, "licenseReady": "yes", "provisionReady": "yes"}), nil
	case "sys/mcp-state":
		return status(c, props{"phase": phase}), nil
	case "sys/global-settings":
		return props{"kind": kindName(c.path, "state"), "selfLink": c.link(c.path), "hostname": o.Hostname, "guiSetup": "disabled"}, nil
	case "sys/provision":
		return collection(c, c.path, []props{
			{"kind": kindName(c.path, "state"), "name": "afm", "fullPath": "afm", "level": "none"},
			{"kind": kindName(c.path, "state"), "name": "ltm", "fullPath": "ltm", "level": "nominal"},
		}), nil
	}
	return readCluster(c)
}

// status returns values as the only entry of stats.
func status(c *call, values props) props {
	reply := nested(props{"https://localhost/mgmt/tm/" + c.path + "/0": nested(values)})
	reply["kind"], reply["selfLink"] = kindName(c.path, "stats"), c.link(c.path)
	return reply
}

// runCommand saves, syncs or fails over.
func runCommand(c *call) (any, error) {
	d, command, args := c.device, text(c.body["command"]), text(c.body["utilCmdArgs"])
	privileged := c.user.administers() || c.user.role == Manager && d.options.ManagersSave
	reply := props{"kind": "tm:" + strings.ReplaceAll(c.path, "/", ":") + ":" + command + "state", "command": command}
	switch {
	case !hasWord("sys/config sys/failover cm cm/config-sync util/bash", c.path):
		return nil, notRegistered(c.request.URL.Path)
	case c.request.Method != http.MethodPost:
		return nil, notAllowed(c.request.Method)
	case c.phase == Loading:
		return nil, mcpdLost()

	case c.path == "util/bash" && c.user.role != Administrator, c.path == "sys/failover" && !c.user.administers():
		return nil, forbidden(c)
	case !privileged: // Unverified: the status and the text.
		return nil, c.user.denied("modify", strings.ReplaceAll(c.path, "/", "_"))

	case c.path == "sys/config" && command == "save", c.path == "util/bash" && strings.Contains(args, "tmsh save sys config"):
		d.saved = d.store.snapshot()
	case c.path == "sys/failover" && command == "run" && c.body["standby"] == true && d.group != nil:
		if d.group.active == d {
			d.group.failover()
		}
	case strings.HasPrefix(c.path, "cm") && command == "run":
		if err := d.configSync(strings.Fields(args)); err != nil {
			return nil, err
		}
	default:
		return nil, badRequest("the command %q is not known here", strings.TrimSpace(command+" "+args))
	}
	if args != "" {
		reply["utilCmdArgs"] = args
	}
	c.log(0)
	return reply, nil
}

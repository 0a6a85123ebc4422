package bigiptest

import (
	"cmp"
	"encoding/json"
	"path"
	"strings"
)

// The spaces of names. All but the last three are also the path of their only kind.
const (
	partitions       = "auth/partition"
	folders          = "sys/folder"
	nodes            = "ltm/node"
	pools            = "ltm/pool"
	members          = "ltm/pool/members"
	virtuals         = "ltm/virtual"
	virtualAddresses = "ltm/virtual-address"
	snatPools        = "ltm/snatpool"
	rules            = "ltm/rule"
	dataGroups       = "ltm/data-group/internal"
	monitors         = "ltm/monitor"
	profiles         = "ltm/profile"
	persistence      = "ltm/persistence"
)

// kind is a collection of the API.
type kind struct {
	path     string // below /mgmt/tm
	space    string
	label    string // in messages
	class    string // in messages about access
	defaults props
	optional string   // properties without a default, separated by spaces; all kinds have a description
	fixed    string   // properties that cannot change
	builtin  []string // the objects that a device comes with; the first is the default parent
	// settle checks an object that is about to be stored, puts its values in the form in which they
	// read, and notes what it uses and claims. given is what the request set.
	settle func(e edit, o *object, given props) error
}

func (k *kind) last() string { return path.Base(k.path) }

// name returns the kind as replies name it, such as "tm:ltm:pool:poolstate".
func (k *kind) name(suffix string) string { return kindName(k.path, suffix) }

func kindName(collection, suffix string) string {
	return "tm:" + strings.ReplaceAll(collection, "/", ":") + ":" + path.Base(collection) + suffix
}

func kinds() map[string]*kind {
	const target = `"connectionLimit":0, "dynamicRatio":1, "ephemeral":"false", "logging":"disabled", "monitor":"default",
		"rateLimit":"disabled", "ratio":1, "session":"user-enabled", "state":"user-up", `
	const probe = `"destination":"*:*", "interval":5, "timeout":16, "manualResume":"disabled", "timeUntilUp":0,
		"transparent":"disabled", "upInterval":0`
	const content = probe + `, "adaptive":"disabled", "ipDscp":0, "reverse":"disabled"`
	const persist = `"matchAcrossPools":"disabled", "matchAcrossServices":"disabled", "matchAcrossVirtuals":"disabled",
		"mirror":"disabled", "overrideConnectionLimit":"disabled", "timeout":"180"`

	all := map[string]*kind{}
	for _, k := range []*kind{
		{path: partitions, label: "partition", class: "partition", builtin: []string{"Common"}, settle: settlePartition,
			defaults: values(`"defaultRouteDomain":0`)},
		{path: folders, label: "folder", class: "folder", builtin: []string{"/Common"},
			defaults: values(`"deviceGroup":"none", "hidden":"false", "inheritedDevicegroup":"true", "inheritedTrafficGroup":"true",
				"noRefCheck":"false", "trafficGroup":"/Common/traffic-group-1"`)},
		{path: nodes, label: "Node", class: "node_address", optional: "address metadata", fixed: "address", settle: settleNode,
			defaults: values(target + `"fqdn":{"addressFamily":"ipv4", "autopopulate":"disabled", "downInterval":5, "interval":"3600"}`)},
		{path: pools, label: "Pool", class: "pool", optional: "members metadata monitor", settle: settlePool,
			defaults: values(`"allowNat":"yes", "allowSnat":"yes", "ignorePersistedWeight":"disabled", "ipTosToClient":"pass-through",
				"ipTosToServer":"pass-through", "linkQosToClient":"pass-through", "linkQosToServer":"pass-through",
				"loadBalancingMode":"round-robin", "minActiveMembers":0, "minUpMembers":0, "minUpMembersAction":"failover",
				"minUpMembersChecking":"disabled", "queueDepthLimit":0, "queueOnConnectionLimit":"disabled", "queueTimeLimit":0,
				"reselectTries":0, "serviceDownAction":"none", "slowRampTime":10`)},
		{path: members, label: "Pool Member", class: "pool_member", optional: "address metadata", fixed: "address", settle: settleMember,
			defaults: values(target + `"fqdn":{"autopopulate":"disabled"}, "inheritProfile":"enabled", "priorityGroup":0`)},
		{path: virtuals, label: "Virtual Server", class: "virtual_server", settle: settleVirtual,
			optional: "disabled fallbackPersistence mask metadata persist pool profiles rules source vlans vlansEnabled",
			defaults: values(`"addressStatus":"yes", "autoLasthop":"default", "cmpEnabled":"yes", "connectionLimit":0,
				"destination":"0.0.0.0:0", "enabled":true, "gtmScore":0, "ipProtocol":"any", "mirror":"disabled",
				"mobileAppTunnel":"disabled", "nat64":"disabled", "rateLimit":"disabled", "rateLimitDstMask":0, "rateLimitMode":"object",
				"rateLimitSrcMask":0, "serviceDownImmediateAction":"none", "sourceAddressTranslation":{"type":"none"},
				"sourcePort":"preserve", "synCookieStatus":"not-activated", "translateAddress":"enabled", "translatePort":"enabled",
				"vlansDisabled":true`)},
		{path: virtualAddresses, label: "Virtual Address", class: "virtual_address", optional: "address mask metadata", fixed: "address",
			settle: settleAddress,
			defaults: values(`"arp":"enabled", "autoDelete":"true", "connectionLimit":0, "enabled":"yes", "floating":"enabled",
				"icmpEcho":"enabled", "inheritedTrafficGroup":"false", "routeAdvertisement":"disabled", "serverScope":"any",
				"spanning":"disabled", "trafficGroup":"/Common/traffic-group-1", "unit":1`)},
		{path: snatPools, label: "Snatpool", class: "snatpool", optional: "members"},
		{path: rules, label: "rule", class: "rule", optional: "apiAnonymous"},
		{path: dataGroups, label: "value list", class: "class", optional: "records type", fixed: "type", settle: settleDataGroup},

		derived(monitors, "tcp", content, "recv recvDisable send", "tcp"),
		derived(monitors, "http", content+`, "send":"GET /\\r\\n"`, "recv recvDisable username", "http"),
		derived(monitors, "https", content+`, "send":"GET /\\r\\n", "compatibility":"enabled"`, "cipherlist recv recvDisable username", "https"),
		derived(monitors, "udp", probe+`, "debug":"no", "reverse":"disabled", "send":"default send string"`, "recv recvDisable", "udp"),
		derived(monitors, "icmp", strings.Replace(probe, "*:*", "*", 1), "", "icmp"),
		derived(monitors, "gateway-icmp", probe, "", "gateway_icmp"),
		derived(monitors, "tcp-half-open", probe, "", "tcp_half_open"),

		derived(profiles, "fastl4", `"clientTimeout":30, "idleTimeout":"300", "keepAliveInterval":"disabled", "looseClose":"disabled",
			"looseInitialization":"disabled", "mssOverride":0, "pvaAcceleration":"full", "reassembleFragments":"disabled",
			"resetOnTimeout":"enabled", "tcpCloseTimeout":"5", "tcpHandshakeTimeout":"5"`, "", "fastL4"),
		derived(profiles, "tcp", `"closeWaitTimeout":5, "finWaitTimeout":5, "idleTimeout":300, "keepAliveInterval":1800,
			"nagle":"disabled", "resetOnTimeout":"enabled", "timeWaitRecycle":"enabled"`, "", "tcp", "f5-tcp-progressive"),
		derived(profiles, "udp", `"allowNoPayload":"disabled", "datagramLoadBalancing":"disabled", "idleTimeout":"60"`, "", "udp"),
		derived(profiles, "http", `"insertXforwardedFor":"disabled", "proxyType":"reverse", "redirectRewrite":"none",
			"serverAgentName":"BigIP", "enforcement":{"maxHeaderCount":64, "maxHeaderSize":32768}`, "", "http"),
		derived(profiles, "websocket", `"masking":"selective"`, "", "websocket"),
		derived(profiles, "ftp", `"port":20, "security":"disabled", "translateExtended":"enabled"`, "", "ftp"),
		derived(profiles, "client-ssl", `"ciphers":"DEFAULT", "sniDefault":"false"`, "serverName", "clientssl"),
		derived(profiles, "server-ssl", `"ciphers":"DEFAULT", "sniDefault":"false"`, "serverName", "serverssl"),
		derived(profiles, "fasthttp", `"idleTimeout":300`, "", "fasthttp"),
		derived(profiles, "diameter", "", "", "diameter"),
		derived(profiles, "sip", "", "", "sip"),
		{path: "ltm/message-routing/sip/profile/session", space: profiles, label: "profile", class: "profile", builtin: []string{"/Common/sipsession"}},

		derived(persistence, "source-addr", persist+`, "hashAlgorithm":"default", "mapProxies":"enabled"`, "mask", "source_addr"),
		derived(persistence, "cookie", persist+`, "expiration":"0", "method":"insert"`, "cookieName", "cookie"),

		{path: "net/self", label: "self IP", class: "self_ip", optional: "address allowService vlan",
			defaults: values(`"floating":"disabled", "trafficGroup":"/Common/traffic-group-local-only"`)},
		// Clients ask whether there are any of these.
		{path: "net/tunnels/gre", label: "tunnel profile", class: "profile_gre", builtin: []string{"/Common/gre"}},
		{path: "net/tunnels/ipip", label: "tunnel profile", class: "profile_ipip", builtin: []string{"/Common/ipip"}},
	} {
		k.space = cmp.Or(k.space, k.path)
		all[k.path] = k
	}
	return all
}

// derived returns a kind whose objects take their defaults from a parent.
func derived(space, name, defaults, optional string, builtin ...string) *kind {
	k := &kind{
		path: space + "/" + name, space: space, label: "profile", class: "profile_" + name,
		defaults: values(defaults), optional: "defaultsFrom " + optional, settle: settleDerived,
	}
	if space == monitors {
		k.label, k.class, k.fixed, k.settle = "monitor", "monitor", "defaultsFrom", settleMonitor
	}
	for _, b := range builtin {
		k.builtin = append(k.builtin, "/Common/"+b)
	}
	return k
}

func values(fields string) props {
	var p props
	if err := json.Unmarshal([]byte("{"+fields+"}"), &p); err != nil {
		panic(err)
	}
	return p
}

// choices returns the values that a property takes, separated by spaces, or "" if it takes any.
func choices(property string) string {
	switch property {
	case "session":
		return "user-enabled user-disabled"
	case "state":
		return "user-up user-down"
	case "serviceDownAction":
		return "none reset drop reselect"
	case "serviceDownImmediateAction":
		return "none reset drop"
	case "routeAdvertisement":
		return "disabled enabled selective always any all"
	case "translateAddress", "translatePort", "resetOnTimeout", "looseClose", "looseInitialization", "datagramLoadBalancing":
		return "enabled disabled"
	case "type":
		return "ip string integer"
	case "loadBalancingMode":
		return "round-robin ratio-member ratio-node ratio-session least-connections-member least-connections-node least-sessions " +
			"fastest-node fastest-app-response observed-member observed-node predictive-member predictive-node " +
			"dynamic-ratio-member dynamic-ratio-node ratio-least-connections-member ratio-least-connections-node " +
			"weighted-least-connections-member weighted-least-connections-node"
	}
	return ""
}

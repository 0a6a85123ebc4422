package inventory

import (
	"slices"
	"strings"
)

// The grammar of the inventory: all blocks and attributes, here and in grammar_components.go. The help texts make
// up the reference in the guide. A block is named if it has a label (label is an example), several if it may
// repeat, and free if it takes attributes of any name. For an attribute, unset says what applies if it is omitted,
// with is another line that its example needs, fixed means that it cannot change once the cluster exists, and
// restarts lists the services that a change restarts.

// rootSpec is the top level of an inventory file.
var rootSpec = blockSpec{blocks: []blockSpec{
	variableSpec, localsSpec,
	clusterSpec, sshSpec, artifactsSpec, registrySpec,
	etcdSpec, runcSpec, cniSpec, pauseSpec,
	containerdSpec, kubeletSpec, kubeProxySpec,
	apiServerSpec, controllerManagerSpec, schedulerSpec, oidcSpec,
	corednsSpec, calicoSpec, bigipSpec, namespaceSpec, capacitySpec, preflightSpec, protectionsSpec, packagesSpec,
	puppetSpec, puppetdbSpec, hostSpec(RoleMaster), hostSpec(RoleNode),
}}

var variableSpec = blockSpec{
	kind: "variable", named: true, label: "bgp_network", several: true,
	help: "Declares a value that comes from outside of the inventory. Refer to it as `var.NAME`.",
	attrs: []attrSpec{
		{name: "type", example: `string`, with: `default = "a"`, unset: "any",
			help: "What values it takes: `string`, `number`, `bool`, `any`, `list(…)`, `set(…)`, `map(…)` or `object({…})`."},
		{name: "default", example: `"10.90.0.0/24"`, unset: "none; the variable must be set then",
			help: "The value that it has when nothing sets it."},
		{name: "description", example: `"where the machines are"`, with: `default = "a"`, unset: "none",
			help: "A note for readers. It changes nothing."},
		{name: "sensitive", example: `true`, with: `default = "a"`,
			help: "Whether the value is a secret. Only attributes that hold passwords take it then, and it is never shown."},
	},
}

var localsSpec = blockSpec{
	kind: "locals", several: true, free: true,
	help: "Gives names to values that are used more than once. Refer to one as `local.NAME`.",
}

var clusterSpec = blockSpec{
	kind: "cluster", named: true, label: "prod1",
	help: "The cluster: its name, its masters and its networks. Every inventory has one.",
	attrs: []attrSpec{
		{name: "kubernetes", example: `"1.37.2"`, restarts: "kube-apiserver, kube-controller-manager, kube-proxy, kube-scheduler, kubelet",
			help: "The version of Kubernetes. `drover upgrade` changes it, by one minor version at a time."},
		{name: "masters", example: `["kube-master-1", "kube-master-2", "kube-master-3"]`,
			unset: "none; `validate` and `capacity --tier 0` work without it",
			help:  "The names of all `kube_master` blocks. A missing file must not make a smaller, second cluster."},
		{name: "pod_cidr", example: `"10.100.0.0/16"`, fixed: true,
			help: "The IPv4 network that pods get their addresses from. It must not overlap the hosts' network."},
		{name: "service_cidr", example: `"10.101.0.0/16"`, fixed: true,
			help: "The IPv4 network that services get their addresses from. It must not overlap the hosts' network."},
		{name: "certificate_lifetime", example: `"2160h"`, restarts: "drover-controller, kube-controller-manager",
			help: "How long new certificates on the hosts last, from 12 minutes to a year. The CAs last ten years."},
		{name: "ca_fingerprint", example: `"sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"`, unset: "none",
			help: "The fingerprint of the cluster's CA, as `drover backup` prints it. It proves whose a backup is when no host is left to ask."},
		{name: "expose_metrics", example: `["10.20.0.8/32"]`, unset: "none", restarts: "drover-controller",
			help: "The networks that can read the metrics of drover's controller, on port 10271 of the masters. It is plain HTTP, without a login."},
		{name: "timeout_factor", example: `4`,
			help: "Multiplies the time limits of a run, for slow machines. Limits that you give yourself stay as they are. It changes nothing on the hosts."},
	},
	blocks: []blockSpec{apiSpec},
}

var apiSpec = blockSpec{
	kind: "api",
	help: "How hosts and users reach the API servers.",
	attrs: []attrSpec{
		{name: "endpoint", example: `"k8s.example.net:6443"`, unset: "a load balancer on each host, which drover installs",
			restarts: "calico-node, drover-controller, kube-apiserver, kube-controller-manager, kube-proxy, kube-scheduler",
			help:     "Host and port of your own load balancer in front of the masters. It must pass TCP through."},
		{name: "port", example: `6443`,
			help: "The port on which the API servers listen. No other value is accepted yet."},
	},
}

// sshAttrs are the settings that each machine can override. sshSpec has the others as well.
var sshAttrs = []attrSpec{
	{name: "user", example: `"ops"`, unset: "as ssh_config says, else your own user name",
		help: "The user to log in as."},
	{name: "become", example: `"sudo"`,
		help: "How that user becomes root. Leave it out if the user is root."},
	{name: "become_password", example: `file("/etc/drover/sudo.secret")`, secret: true, unset: "none; `-K` asks for it",
		help: "The password that sudo asks for."},
	{name: "port", example: `22`, unset: "as ssh_config says, else 22",
		help: "The port of sshd."},
	{name: "identity_file", example: `"~/.ssh/id_ed25519"`, unset: "as ssh_config says, and the keys of ssh-agent",
		help: "The private key to log in with. It is tried first."},
	{name: "jump", example: `"ops@bastion.example.net"`, unset: "as ssh_config says",
		help: "The host to connect through, as `[user@]host[:port]`. `\"none\"` connects directly."},
}

var hostKeyAttr = attrSpec{name: "host_key", example: `"ssh-ed25519 AAAAC3Nz…"`, unset: "as known_hosts says",
	help: "The public key that this machine must have, as `ssh-keyscan` prints it, without the host."}

var sshSpec = blockSpec{
	kind: "ssh",
	help: "How drover logs in to the hosts. What is left out comes from ssh_config, as for `ssh HOST`.",
	attrs: append(slices.Clone(sshAttrs),
		attrSpec{name: "known_hosts", example: `"/etc/ssh/ssh_known_hosts"`, unset: "as ssh_config says, else ssh's usual files",
			help: "The file of known host keys."},
		attrSpec{name: "config_file", example: `"~/.ssh/config"`, unset: "`~/.ssh/config`, then `/etc/ssh/ssh_config`",
			help: "The ssh_config to read instead of the usual ones, as with `ssh -F`."},
	),
}

var hostSSHSpec = blockSpec{
	kind: "ssh", attrs: append([]attrSpec{hostKeyAttr}, sshAttrs...),
	help: "What is different for this host. The rest comes from the `ssh` block of the inventory.",
}

var bigipSSHSpec = blockSpec{
	kind: "ssh",
	help: "How drover logs in to the BIG-IP. The rest comes from the `ssh` block of the inventory, also `become`.",
	attrs: append([]attrSpec{hostKeyAttr, {name: "address", example: `"10.80.0.5"`, unset: "`peer_address`",
		help: "The address to log in at: that of the management interface."}}, sshAttrs...),
}

var artifactsSpec = blockSpec{
	kind: "artifacts",
	help: "Where hosts get programs and images from.",
	attrs: slices.Concat([]attrSpec{
		{name: "mirror", example: `"http://mirror.example.net"`, unset: "the makers' own sites",
			help: "The URL of a mirror that has each file under its original host and path."},
	}, accessAttrs("mirror_", `mirror = "https://mirror.example.net"`), []attrSpec{
		{name: "registry", example: `"registry.example.net:5000"`, unset: "the images' own registries", restarts: "containerd",
			help: "The registry that replaces the large public ones, for all pods of the cluster. It may have the path of a project. A `registry` block for its host gives it a login and a CA."},
		{name: "registry_http", example: `true`,
			help: "Whether the registry is asked by plain HTTP."},
		{name: "bundle", example: `"prod1.bundle"`, unset: "none",
			help: "The file that `drover artifacts bundle` writes. With it, drover sends the cluster's programs and images, and hosts download none."},
		{name: "lock", example: `"artifacts.lock.json"`, unset: "`" + lockFile + "` beside the `cluster` block",
			help: "The file of digests that `drover artifacts lock` writes."},
		{name: "pull", example: `"hosts"`,
			help: "Where programs are downloaded: on each host, or by drover, which then sends them over SFTP (`\"push\"`). Images still come from the registry."},
		{name: "fan_out", example: `true`,
			help: "Whether hosts pass programs on to each other. It saves a slow line to the mirror."},
		{name: "fan_out_port", example: `10270`,
			help: "The TCP port on which hosts do that."},
	}),
}

var bigipSpec = blockSpec{
	kind: "bigip", named: true, label: "f5-a", several: true,
	help: "A BIG-IP that the hosts have BGP sessions with.",
	attrs: []attrSpec{
		{name: "peer_address", example: `"10.90.0.5"`, required: true,
			help: "The non-floating self IP that hosts have their sessions with."},
		{name: "as_number", example: `64512`, unset: "the cluster's own (iBGP)",
			help: "The AS number of the BIG-IP. A change interrupts its BGP sessions."},
		{name: "password", example: `file("/etc/drover/bgp.secret")`, secret: true, unset: "none; sessions that have one keep it",
			help: "The password of the BGP sessions. `drover bgp password` changes that of sessions that exist."},
		{name: "no_password", example: `true`, with: `manage = "manual"`,
			help: "Whether the sessions are to have no password. A new BIG-IP needs this line or `password`."},
		{name: "manage", example: `"ssh"`,
			help: "How BGP on the BIG-IP is configured: by drover over SSH, or by you with the commands that drover prints."},
		{name: "wait", example: `"10m"`, with: `manage = "manual"`,
			help: "How long `apply` waits until you have configured it. Only with `manage = \"manual\"`."},
		{name: "accept", example: `["192.0.2.0/24"]`, unset: "none",
			help: "The networks to which hosts accept routes from the BIG-IP."},
		{name: "subnets", example: `["10.90.0.0/24"]`, unset: "that of all hosts",
			help: "The hosts' subnets in which it has a self IP. Hosts in others have no session with it, and their pods cannot be its members."},
		{name: "max_peers", example: `200`, unset: "not checked",
			help: "How many BGP sessions it can hold. Only `capacity` uses it."},
		{name: "max_routes", example: `1000`, unset: "not checked",
			help: "How many routes it can hold. Only `capacity` uses it."},
	},
	blocks: []blockSpec{bigipSSHSpec, servicesSpec},
}

var capacitySpec = blockSpec{
	kind: "capacity",
	help: "What the cluster must be able to hold. `apply` refuses a cluster that cannot.",
	attrs: []attrSpec{
		{name: "profile", example: `"standard"`,
			help: "How large masters should be for their number of nodes."},
		{name: "tolerate", example: `1`, unset: "1 with three masters or more, else 0",
			help: "How many failure domains may be lost at the same time."},
		{name: "reservation", example: `"gdc"`, unset: "none", restarts: "kubelet",
			help: "The published model by which kubelets reserve CPU and memory for the system."},
	},
	blocks: []blockSpec{workloadSpec, thresholdSpec, expiringWaiveSpec},
}

// thresholdSpec sets the thresholds of a check. The block has the name of the check.
var thresholdSpec = blockSpec{
	kind: "threshold", named: true, label: "mesh-size", several: true,
	help: "Other limits for the capacity check of this name. [reference-checks](reference-checks.md) says which can be set.",
	attrs: []attrSpec{
		{name: "warn", example: `80`, unset: "drover's own", help: "From where on the check is a WARN."},
		{name: "fail", example: `100`, unset: "drover's own", help: "From where on it is a FAIL."},
	},
}

// expiringWaiveSpec is the waive block inside capacity. It requires an expiry date; to accept a result
// permanently, the operator changes the check's threshold instead.
var expiringWaiveSpec = blockSpec{
	kind: "waive", named: true, label: "master-memory", several: true,
	help: "Accepts for a while what the capacity check of this name finds.",
	attrs: append(slices.Clone(waiveSpec.attrs), attrSpec{name: "expires", example: `"2027-01-31"`, required: true,
		help: "The last day on which it counts."}),
}

var workloadSpec = blockSpec{
	kind: "workload", named: true, label: "web", several: true,
	help: "Pods that must fit. drover only counts them, it does not start them.",
	attrs: []attrSpec{
		{name: "replicas", example: `120`, required: true, help: "How many pods there are to be."},
		{name: "cpu", example: `"500m"`, required: true, help: "The CPU that each pod requests."},
		{name: "memory", example: `"512Mi"`, required: true, help: "The memory that each pod requests."},
	},
}

var preflightSpec = blockSpec{
	kind: "preflight", blocks: []blockSpec{waiveSpec},
	help: "What the preflight finds on hosts and you accept.",
}

// waiveSpec is the block with which an operator accepts a failed check. Its label is the name of the check.
var waiveSpec = blockSpec{
	kind: "waive", named: true, label: "port-taken", several: true,
	help: "Accepts what the check of this name finds. [reference-checks](reference-checks.md) lists all names.",
	attrs: []attrSpec{
		{name: "hosts", example: `["kube-node-1"]`, unset: "all", help: "The hosts for which it counts."},
		{name: "reason", example: `"a proxy that ends before the cluster begins"`, required: true,
			help: "Why you accept it. It is shown with the finding."},
	},
}

var protectionsSpec = blockSpec{
	kind: "protections", help: "Settings that weaken the cluster, and that you accept. [protections](protections.md) has more.",
	blocks: []blockSpec{{
		kind: "waive", named: true, label: "audit-policy-file", several: true,
		help:  "Accepts the flag of this name, and the same setting in the kubelet's `config`, whatever its value.",
		attrs: []attrSpec{{name: "reason", example: `"the auditors' policy logs more than drover's"`, required: true, help: "Why you accept it."}},
	}},
}

var packagesSpec = blockSpec{
	kind: "packages",
	help: "Packages of the hosts' Linux that the cluster needs.",
	attrs: []attrSpec{{name: "install", example: `true`,
		help: "Whether `apply` installs missing ones from the host's own package sources. Else the preflight names them."}},
}

var puppetdbSpec = blockSpec{
	kind: "puppetdb",
	help: "Where `drover inventory import puppetdb` finds hosts.",
	attrs: []attrSpec{
		{name: "url", example: `"https://puppetdb.example.net:8081"`, required: true,
			help: "The URL of PuppetDB. Plain `http://` is only accepted for this machine."},
		{name: "cert", example: `"/var/lib/puppet/ssl/certs/admin.example.net.pem"`, unset: "the Puppet agent's",
			help: "The certificate that drover shows to PuppetDB."},
		{name: "key", example: `"/var/lib/puppet/ssl/private_keys/admin.example.net.pem"`, unset: "the Puppet agent's",
			help: "The key of that certificate."},
		{name: "ca", example: `"/var/lib/puppet/ssl/certs/ca.pem"`, unset: "the Puppet agent's",
			help: "The CA that PuppetDB's certificate must be from."},
		{name: "cluster", example: `"prod1"`, unset: "the cluster's name",
			help: "The `pp_cluster` in the certificates of the hosts."},
		{name: "master_role", example: `"kube_master"`, help: "The `pp_role` of masters."},
		{name: "node_role", example: `"kube_node"`, help: "The `pp_role` of nodes."},
		{name: "name", example: `"certname"`,
			help: "What hosts are named after: the first part of the certname, or the fact `networking.hostname`."},
		{name: "address", example: `"facts.networking.ip"`, help: "The fact that has the address of a host."},
		{name: "failure_domain", example: `"trusted.extensions.pp_zone"`, unset: "`pp_zone`, else `pp_datacenter`",
			help: "The fact, or extension of the certificate, that has the failure domain."},
		{name: "max_age", example: `"2h"`, help: "Facts that are older are not used."},
		{name: "host_keys", example: `true`,
			help: "Whether drover asks PuppetDB for SSH host keys at each run, instead of pinning them with the import."},
		{name: "ignore", example: `["kube-node-9.example.net"]`, unset: "none",
			help: "The certnames of hosts that the import leaves out."},
	},
}

var puppetSpec = blockSpec{
	kind: "puppet",
	help: "What drover does about the Puppet agents on hosts that it changes.",
	attrs: []attrSpec{
		{name: "disable", example: `true`, help: "Whether a host's agent is disabled while drover changes that host."},
		{name: "wait", example: `"5m"`, help: "How long to wait for an agent's run that is at work."},
		{name: "hold", example: `"1h"`,
			help: "After which time a host enables its agent by itself, if drover was killed. Longer than a run of drover takes."},
	},
}

// hostSpec returns the grammar of a kube_master or kube_node block.
func hostSpec(r Role) blockSpec {
	return blockSpec{
		kind: string(r), named: true, label: strings.ReplaceAll(string(r), "_", "-") + "-1", several: true,
		help: "A host of the cluster: a `kube_master` runs the control plane, a `kube_node` your pods. The block's name is the Node's. " +
			"A new block is a host that `apply` adds; to remove one, use `drover node remove`.",
		attrs: []attrSpec{
			{name: "address", example: `"10.90.0.11"`, required: true,
				help: "The IPv4 address that the host itself has, and by which the others reach it."},
			{name: "failure_domain", example: `"esx-01"`, unset: "none; `capacity` counts the host as one of its own",
				help: "What fails together, such as a hypervisor or a rack. The Node has it as the label `topology.kubernetes.io/zone`."},
			{name: "certname", example: `"kube-node-1.example.net"`, unset: "none",
				help: "The host's name in Puppet. It is used to find the host in PuppetDB."},
			{name: "labels", example: `{ tier = "web" }`, unset: "none", help: "Labels of the Node."},
			{name: "taints", example: `["dedicated=gpu:NoSchedule"]`, unset: "none; of a master `" + masterTaint.String() + "`",
				help: "Taints of the Node, as `KEY=VALUE:EFFECT` or `KEY:EFFECT`. They keep pods away that do not tolerate them."},
			{name: "for_each", example: `{ "1" = "10.90.0.21" }`, with: `address = each.value`, unset: "none",
				help: "Makes one host of each element of a map or list. The other attributes use `each.key` and `each.value`."},
			{name: "name", example: `"kube-node-${each.key}"`, with: `for_each = { "1" = "10.90.0.21" }`,
				unset: "the block's name, `-` and `each.key`",
				help:  "The names of the hosts that `for_each` makes."},
		},
		blocks: []blockSpec{hostSSHSpec, hostKubeletSpec, hostContainerdSpec, hostKubeProxySpec},
	}
}

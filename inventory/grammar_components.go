package inventory

// The grammar of the inventory's blocks for the programs on the hosts. The help texts make up the reference in the
// guide. For an attribute, unset says what applies if it is omitted, with is another line that its example needs,
// fixed means that it cannot change once the cluster exists, and restarts lists the services that a change
// restarts.

// configAttr is the attribute that overrides fields of a program's configuration file.
func configAttr(example, help, restarts string) attrSpec {
	return attrSpec{name: "config", example: example, unset: "none", help: help, restarts: restarts}
}

// extraArgsAttr is the attribute for the flags of a program. The program and its service have the
// same name.
func extraArgsAttr(program string) attrSpec {
	return attrSpec{name: "extra_args", example: `{ v = 2 }`, unset: "none", restarts: program,
		help: "Flags of " + program + ", without their dashes. Flags that drover relies on are refused, and so are those that weaken a [protection](protections.md)."}
}

// componentSpec returns the block of a component with a version attribute, followed by the attributes in more.
// version is an example value, and restarts lists the services that a new version restarts.
func componentSpec(kind, help, version, restarts string, more ...attrSpec) blockSpec {
	return blockSpec{kind: kind, help: help, attrs: append([]attrSpec{{
		name: "version", example: version, help: "The version to install.", restarts: restarts,
	}}, more...)}
}

var etcdSpec = componentSpec("etcd", "The database of the cluster, on the masters. They are restarted one by one.",
	`"3.6.16"`, "etcd", extraArgsAttr("etcd"),
	attrSpec{name: "snapshot_every", example: `"6h"`, restarts: "drover-controller",
		help: "How often drover's controller takes a snapshot: at least once in 24 hours, or never with `\"0s\"`."},
	attrSpec{name: "snapshot_directory", example: `"/mnt/backup"`, unset: "none", restarts: "drover-controller",
		help: "A directory on every master that snapshots are copied to. It must exist."},
	attrSpec{name: "snapshot_command", example: `["/usr/local/bin/upload", "prod1"]`, unset: "none", restarts: "drover-controller",
		help: "A program on every master, and its arguments. It runs as root, with the path of a new snapshot as its last argument."},
	attrSpec{name: "backup_recipients", example: `["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINI45DD7cPvqyWHfHMSWZu7vQk/dusUVlo2YYnbB2snQ alice"]`, unset: "none", restarts: "drover-controller",
		help: "The operators' public keys, of age or SSH, that backups are encrypted for. With them, the directory and the command get backups instead of snapshots."},
)

var runcSpec = componentSpec("runc", "The program that starts containers. Containers that run are left alone.", `"1.5.4"`, "")

var cniSpec = componentSpec("cni", "The standard plugins for the network of pods. Pods that run are left alone.", `"1.9.1"`, "")

var pauseSpec = componentSpec("pause", "The image that holds the network of each pod.", `"3.10.1"`, "containerd")

var containerdSpec = componentSpec("containerd", "The container runtime. Containers go on while it restarts.", `"2.3.8"`, "containerd",
	attrSpec{name: "systemd_cgroup", example: `true`, restarts: "containerd, kubelet",
		help: "Whether systemd manages the control groups of containers. `false` is for hosts that are containers themselves."},
	attrSpec{name: "restrict_oom_score_adj", example: `true`,
		restarts: "containerd, etcd, kube-apiserver, kube-controller-manager, kube-proxy, kube-scheduler, kubelet",
		help:     "Leaves the kernel's `oom_score_adj` of all components alone. For hosts where not even root may lower it."},
	attrSpec{name: "proxy", example: `"http://proxy.example.net:3128"`, unset: "none", restarts: "containerd",
		help: "The proxy through which images are pulled."},
)

var maxPodsAttr = attrSpec{name: "max_pods", example: `110`, restarts: "kubelet", help: "How many pods a host takes."}

var kubeletConfigAttr = configAttr(`{ imageGCHighThresholdPercent = 80 }`,
	"Fields of the KubeletConfiguration. They override those that drover sets.", "kubelet")

var kubeletSpec = blockSpec{
	kind: "kubelet", attrs: []attrSpec{maxPodsAttr, kubeletConfigAttr, extraArgsAttr("kubelet")},
	help: "The kubelet, which runs the pods of each host. It restarts on one host first; pods go on.",
}

var hostKubeletSpec = blockSpec{
	kind: "kubelet", attrs: kubeletSpec.attrs,
	help: "What is different for this host's kubelet. The rest comes from the `kubelet` block of the inventory.",
}

var kubeProxySpec = blockSpec{
	kind: "kube_proxy",
	attrs: []attrSpec{
		configAttr(`{ mode = "nftables" }`, "Fields of the KubeProxyConfiguration. They override those that drover sets.", "kube-proxy"),
		extraArgsAttr("kube-proxy"),
	},
	help: "kube-proxy, which makes services reachable on each host. It restarts on one host first.",
}

// programSpec returns the block of a component whose only attribute is extra_args.
func programSpec(kind, program, help string) blockSpec {
	return blockSpec{kind: kind, help: help, attrs: []attrSpec{extraArgsAttr(program)}}
}

var (
	apiServerSpec         = programSpec("apiserver", "kube-apiserver", "The API servers, on the masters. They are restarted one by one.")
	controllerManagerSpec = programSpec("controller_manager", "kube-controller-manager", "The controller managers, on the masters.")
	schedulerSpec         = programSpec("scheduler", "kube-scheduler", "The schedulers, on the masters.")
)

var calicoSpec = componentSpec("calico", "Calico, the network of the pods.", `"3.30.1"`, "calico-kube-controllers, calico-node",
	attrSpec{name: "as_number", example: `64512`,
		help: "The AS number of the cluster in BGP. A change interrupts all BGP sessions."},
	attrSpec{name: "block_size", example: `26`, fixed: true,
		help: "The prefix length of the blocks of pod addresses that hosts take: 26 is 64 addresses. Each block is a route on the BIG-IPs."},
	attrSpec{name: "max_blocks_per_host", example: `20`, unset: "20, by Calico",
		help: "How many blocks one host may take."},
	attrSpec{name: "encapsulation", example: `"vxlan"`, fixed: true,
		help: "How pods reach each other across routers. With `\"vxlan\"` those need no routes to pods. Within a subnet nothing is encapsulated."},
	attrSpec{name: "keep_source", example: `["10.20.0.0/16"]`, unset: "none",
		help: "The networks to which pods connect from their own addresses, instead of their host's. These need routes back to pods."},
	attrSpec{name: "topology", example: `"mesh"`,
		help: "The BGP sessions inside the cluster: between all hosts, or between each host and the route reflectors."},
	attrSpec{name: "route_reflectors", example: `["kube-node-1", "kube-node-2"]`, with: `topology = "route_reflectors"`, unset: "none",
		help: "The hosts that pass routes on. Only with `topology = \"route_reflectors\"`."},
)

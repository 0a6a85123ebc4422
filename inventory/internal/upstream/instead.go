package upstream

import (
	"slices"
	"strings"
)

// Instead returns what replaces a flag, feature gate, admission plugin or API version that a version of a program does not
// have, or "" if that is not on record. Sources: the changelogs of Kubernetes 1.37 and etcd 3.7, and the help texts of the
// versions before them.
func Instead(program, version, name string) string {
	if program == "etcd" {
		return insteadInEtcd(version, name)
	}
	if group, _, isAPI := strings.Cut(name, "/"); isAPI {
		all, _ := Names(APIs, version)
		all = slices.DeleteFunc(all, func(api string) bool { return !strings.HasPrefix(api, group+"/") })
		if len(all) == 0 {
			return ""
		}
		return "use a version that stays: " + strings.Join(all, ", ")
	}
	switch name {
	case "containerd":
		return "remove it: the kubelet finds containerd by containerRuntimeEndpoint, which drover sets"
	case "boot-id-file", "machine-id-file":
		return "remove it: nothing replaces it, and the standard file is read"
	case "global-housekeeping-interval":
		return "remove it: of cAdvisor's flags only housekeeping-interval stays, which is that of each container"
	case "application-metrics-count-limit", "container-hints", "containerd-namespace", "enable-load-reader",
		"event-storage-age-limit", "event-storage-event-limit", "log-cadvisor-usage":
		return "remove it: it was a flag of cAdvisor, and nothing replaces it"
	case "concurrent-service-syncs":
		return "remove it: it has had no effect since 1.31"
	case "JobValidation", "PodGroupWorkloadExists":
		return "remove it from the list: no other plugin replaces it"
	case "GangScheduling", "WorkloadAwarePreemption":
		return "use the gate GenericWorkload instead"
	}
	if strings.HasPrefix(name, "storage-driver-") {
		return "remove it: it was a flag of cAdvisor; collect the kubelet's /metrics/cadvisor instead"
	}
	return ""
}

func insteadInEtcd(version, flag string) string {
	if flag == "discovery" || flag == "discovery-proxy" {
		return "remove it: drover tells the members of each other"
	}
	stable, ok := strings.CutPrefix(flag, "experimental-")
	if !ok {
		return ""
	}
	if flags, _ := Names("etcd", version); slices.Contains(flags, stable) {
		return `write "` + stable + `" instead`
	}
	gates, _ := Names(EtcdGates, version)
	for _, gate := range gates {
		if strings.EqualFold(gate, strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(stable, "enable-"), "-enabled"), "-", "")) {
			return "set " + gate + ` in "feature-gates" instead`
		}
	}
	return "remove it: `etcd --help` lists the flags and gates that have replaced the experimental ones"
}

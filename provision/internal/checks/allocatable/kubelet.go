package allocatable

import (
	"maps"
	"strconv"
)

// Kubelet is the part of a KubeletConfiguration that sets reserved resources and eviction thresholds.
type Kubelet struct {
	SystemReserved map[string]string `json:"systemReserved,omitempty"`
	KubeReserved   map[string]string `json:"kubeReserved,omitempty"`
	EvictionHard   map[string]string `json:"evictionHard"`
}

// Kubelet returns the kubelet settings that enforce n, the reservation computed for one machine. The parameter
// system becomes systemReserved, and the rest of n.Reserved becomes kubeReserved, so that their sum is at least
// n.Reserved. All eviction thresholds are set, because setting one disables the defaults of the others.
func (n Node) Kubelet(system Amounts) Kubelet {
	return Kubelet{
		SystemReserved: quantities(system),
		KubeReserved:   quantities(Amounts{max(0, n.Reserved.CPU-system.CPU), max(0, n.Reserved.Memory-system.Memory)}),
		EvictionHard:   n.eviction(),
	}
}

// eviction returns the kubelet's default thresholds, with the node's own for memory.
func (n Node) eviction() map[string]string {
	hard := map[string]string{
		"nodefs.available":   "10%",
		"nodefs.inodesFree":  "5%",
		"imagefs.available":  "15%",
		"imagefs.inodesFree": "5%",
	}
	maps.Copy(hard, map[string]string{"memory.available": bytes(n.Eviction)})
	return hard
}

// quantities formats a as Kubernetes quantities by resource name, leaving out zero amounts.
func quantities(a Amounts) map[string]string {
	q := map[string]string{}
	if a.CPU > 0 {
		q["cpu"] = strconv.FormatInt(a.CPU, 10) + "m"
	}
	if a.Memory > 0 {
		q["memory"] = bytes(a.Memory)
	}
	return q
}

// bytes formats a Kubernetes quantity in the largest unit that is exact.
func bytes(n int64) string {
	units := []string{"", "Ki", "Mi", "Gi"}
	i := 0
	for n != 0 && n%1024 == 0 && i < len(units)-1 {
		n, i = n/1024, i+1
	}
	return strconv.FormatInt(n, 10) + units[i]
}

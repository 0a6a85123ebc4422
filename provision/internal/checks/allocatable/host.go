package allocatable

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/droverctl/drover/inventory"
)

// coarse is the unit to which memory is rounded up before a share of it is reserved. The total differs
// slightly between boots, and that must not restart the kubelet.
const coarse = 256 * mib

// OnHost returns the kubelet settings that reserve CPU and memory on a host, according to the formula (Model)
// that the inventory selects. It returns false if none is selected. Explicit kubelet settings in the inventory
// override the result.
func OnHost(c *inventory.Cluster, h inventory.Host, cores int, memory int64) (Kubelet, bool) {
	if !c.Capacity.Reserves() {
		return Kubelet{}, false
	}
	system, _ := h.Kubelet.Config["systemReserved"].(map[string]any)
	n, err := Model(c.Capacity.Reservation).Of(Machine{
		Cores: cores, Memory: (memory + coarse - 1) / coarse * coarse, MaxPods: h.Kubelet.MaxPods,
	})
	if err != nil { // validation of the inventory reports it
		return Kubelet{}, false
	}
	n.Reserved.Memory = (n.Reserved.Memory + mib - 1) / mib * mib // whole MiB, for readability
	k := n.Kubelet(Amounts{Quantity(system["cpu"]).MilliValue(), Quantity(system["memory"]).Value()})
	k.SystemReserved = nil // the inventory's value is used unchanged
	return k, true
}

// Kept returns the CPU and memory that a host's kubelet reserves: the sum of kubeReserved and systemReserved.
// Values in the inventory's kubelet configuration take precedence over those that OnHost computes.
func Kept(c *inventory.Cluster, h inventory.Host, cores int, memory int64) Amounts {
	k, _ := OnHost(c, h, cores, memory)
	var sum Amounts
	for key, ours := range map[string]map[string]string{"kubeReserved": k.KubeReserved, "systemReserved": nil} {
		config, written := h.Kubelet.Config[key].(map[string]any)
		if _, given := h.Kubelet.Config[key]; given && !written { // null removes the setting
			continue
		}
		of := func(name string) *resource.Quantity {
			if v, ok := config[name]; ok {
				return Quantity(v)
			}
			if v, ok := ours[name]; ok {
				return Quantity(v)
			}
			return &resource.Quantity{}
		}
		sum.CPU, sum.Memory = sum.CPU+of("cpu").MilliValue(), sum.Memory+of("memory").Value()
	}
	return sum
}

// Quantity parses a quantity in a kubelet configuration. A missing or invalid value is zero.
func Quantity(v any) *resource.Quantity {
	if v == nil {
		return &resource.Quantity{}
	}
	q, err := resource.ParseQuantity(strings.TrimSpace(fmt.Sprint(v)))
	if err != nil { // the kubelet reports invalid values
		return &resource.Quantity{}
	}
	return &q
}

package manifests

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// The kubelet does not start with drover's periods beside a shorter one, with priorities, or without the feature.
func TestShutdownOfTheInventoryWins(t *testing.T) {
	period := func(seconds int64) any { return Object{"shutdownGracePeriodSeconds": seconds} }
	for want, config := range map[time.Duration]Object{
		40 * time.Second: nil,
		5 * time.Second:  {"shutdownGracePeriod": "5s"},
		70 * time.Second: {"shutdownGracePeriodByPodPriority": []any{period(10), period(60)}},
		0:                {"featureGates": Object{"GracefulNodeShutdown": false}},
	} {
		k := Kubelet{ClusterDNS: netip.MustParseAddr("10.101.0.10"), Config: config}
		f, err := k.Settings()
		if err != nil || k.ShutdownDelay() != want || strings.Contains(string(f.Content), "CriticalPods") != (config == nil) {
			t.Errorf("%v: %s, %v\n%s", config, k.ShutdownDelay(), err, f.Content)
		}
	}
}

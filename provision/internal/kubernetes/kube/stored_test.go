package kube

import (
	"slices"
	"strings"
	"testing"
)

func TestStoredFromMetrics(t *testing.T) {
	got, err := parseStored(strings.NewReader(`# TYPE apiserver_resource_objects gauge
apiserver_resource_objects{group="",resource="configmaps"} 52
apiserver_resource_objects{group="",resource="events"} 1.2e+06
apiserver_resource_objects{group="",resource="pods"} 0
apiserver_resource_objects{group="apps",resource="deployments"} 2
apiserver_resource_size_estimate_bytes{group="",resource="configmaps"} 4.5e+07
apiserver_resource_size_estimate_bytes{group="",resource="events"} -1
apiserver_resource_size_estimate_bytes{group="apps",resource="deployments"} 9000
apiserver_storage_objects{resource="configmaps"} 52
`))
	want := []Stored{{"configmaps", 52, 45e6}, {"deployments.apps", 2, 9000}, {"events", 12e5, 0}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

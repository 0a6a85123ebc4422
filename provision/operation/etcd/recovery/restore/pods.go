package restore

import (
	"context"
	_ "embed"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Pod is a pod that a kubelet has.
type Pod struct{ Namespace, Name, UID string }

const marker = "@@drover-pods@@ "

// podsScript lists the log directories of those pods that the kubelet still has a directory for: logs outlast their pod.
//
//go:embed pods.sh
var podsScript host.Code

// Pods returns the pods on a host, without asking the API.
func Pods(ctx context.Context, h host.Reader) ([]Pod, error) {
	section, err := host.QuerySection(ctx, h, "listing its pods", host.Shell("drover-pods", podsScript), marker, "pods")
	var pods []Pod
	for _, name := range strings.Fields(section.Body) {
		if parts := strings.Split(name, "_"); len(parts) == 3 { // no name in Kubernetes has an underscore
			pods = append(pods, Pod{parts[0], parts[1], parts[2]})
		}
	}
	return pods, err
}

package desired

import (
	_ "embed"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
)

//go:embed cri.sh
var criScript host.Code

// criLoads returns the script that runs after containerd starts. It fails if the kubelet cannot use it.
func criLoads() host.Code {
	const fix = diag.FixLabel + "check the files in /etc/containerd/conf.d, which override the configuration of drover"
	return host.Header("cri", [][2]string{{"ctr", resource.Ctr}, {"fix", fix}}...) + criScript
}

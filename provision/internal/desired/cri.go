package desired

import (
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/resource"
)

// criLoads is a shell script that runs after containerd starts. It fails if the CRI plugin, which the kubelet
// needs, did not load: containerd keeps running when a plugin fails, for example because of invalid settings. If
// the plugin's state cannot be queried, the script succeeds, and the kubelet will report any problem.
const criLoads = `if cri=$(` + resource.OptDir + `/containerd/current/bin/ctr --timeout 10s plugins ls --detailed id==cri 2>/dev/null); then
why=$(printf '%s\n' "$cri" | sed -n 's/^ *Message: *//p')
[ "$cri" ] || why='it is disabled'
[ -z "$why" ] || { printf '%s\n' "containerd runs, but the kubelet cannot use it, because its CRI plugin did not load: $why" "  ` + diag.FixLabel + `check the files in /etc/containerd/conf.d, which override the configuration of drover" 1>&2; exit 1; }
fi
`

package probe

import (
	"context"
	_ "embed"

	"github.com/droverctl/drover/provision/host"
)

var (
	//go:embed bird.sh
	birdScript host.Code
	//go:embed askbird.sh
	askBIRDScript host.Code
)

// noBIRD is what bird.sh prints if it finds no BIRD process.
const noBIRD = "no BIRD of Calico's runs"

// BIRD returns the output of `birdcl show protocols all` on a host: the state of its BGP sessions.
func BIRD(ctx context.Context, h host.Reader) (string, error) {
	script := host.Script{Text: host.Header("bird") + birdScript + askBIRDScript}
	return host.Query(ctx, h, "query BIRD's sessions", script.Cmd(), func(res host.Result) (string, error) {
		return string(res.Stdout), res.Err()
	})
}

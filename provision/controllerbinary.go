package provision

import (
	"fmt"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/listing"
)

// Binary is the drover binary that masters run as their controller.
type Binary = resource.Binary

// withoutController returns the masters of this run that stay without a controller, and those that stay with an
// older one, because there is no binary to send.
func (w *rendering) withoutController() (none, older []string) {
	binary := w.client.options.Controller
	if binary.Path != "" {
		return nil, nil
	}
	for _, m := range w.Cluster.KubeMasters {
		switch version, _ := w.installed(m.Name, manifests.ControllerName); {
		case !w.Selection.Targets[m.Name] || w.Unreachable[m.Name] != nil:
		case version == "":
			none = append(none, m.Name)
		case binary.NewerThan(version):
			older = append(older, m.Name)
		}
	}
	return none, older
}

// controllerWarnings returns what the operator has to do if this drover cannot install or update the controller.
func (w *rendering) controllerWarnings() (warnings []string) {
	const fix = "This drover does not run on the masters: set DROVER_CONTROLLER to the path of the same version of drover for linux/amd64, and run `drover apply`"
	none, older := w.withoutController()
	if len(none) > 0 {
		warnings = append(warnings, fmt.Sprintf("drover's controller is not installed on %s. Without one, kubelets cannot renew their serving certificates. %s", listing.Short(none, 3), fix))
	}
	if len(older) > 0 {
		warnings = append(warnings, fmt.Sprintf("drover's controller keeps its older version on %s. %s", listing.Short(older, 3), fix))
	}
	return warnings
}

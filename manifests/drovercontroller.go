package manifests

// The names, paths and port of drover's own controller, which runs on the masters.
const (
	ControllerName       = "drover-controller" // of its program, its certificate and its Lease
	ControllerUnit       = ControllerName + ".service"
	ControllerUser       = "drover:controller"
	ControllerKubeconfig = "/etc/kubernetes/drover-controller.conf"
	ControllerPort       = 10270 // health and metrics, plain HTTP on 127.0.0.1

	// AddressesName is the ConfigMap in kube-system that has the address of each host, by the host's name.
	AddressesName = "drover-addresses"
)

// Controller renders the systemd unit and the permissions of drover's controller. They do not depend on the
// inventory or on drover's version, so that different versions of drover want the same.
type Controller struct{}

// Files returns the systemd unit.
func (Controller) Files() ([]File, error) {
	return collect(func() (File, error) { return fixed(ControllerUnit, UnitDir+"/"+ControllerUnit, Restart) })
}

// Objects returns the roles and bindings of ControllerUser.
func (Controller) Objects() ([]Object, error) {
	return objects("drover-controller.yaml", struct{ User, Lease, Addresses string }{ControllerUser, ControllerName, AddressesName})
}

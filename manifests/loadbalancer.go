package manifests

// LoadBalancerLoop renders what the controller's load balancer loop needs in the API, besides its Secret.
type LoadBalancerLoop struct {
	Kubernetes string // the cluster's version, such as 1.37.2
}

// Objects returns the loop's roles and bindings, and the admission policy that gives pods LoadBalancerGate. The
// policy is left out before Kubernetes 1.36, which is the first to serve that kind by default.
func (l LoadBalancerLoop) Objects() ([]Object, error) {
	return objects("drover-loadbalancer.yaml", struct {
		User, Secret, Rests, Label, Gate string
		Policy                           bool
	}{
		ControllerUser, LoadBalancerSecret, LoadBalancerRests, LoadBalancerLabel, LoadBalancerGate, HasMutatingPolicies(l.Kubernetes),
	})
}

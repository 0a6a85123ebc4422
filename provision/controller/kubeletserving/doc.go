// Package kubeletserving is the control loop that decides the kubelets' requests for serving certificates.
// Kubernetes approves none by itself, and without one `kubectl logs`, `exec` and metrics fail on a node.
//
// A kubelet gets the names and addresses that drover gave it when it joined. They come from a ConfigMap that
// `drover apply` writes. Node objects are not read: a kubelet can write any address into its own.
package kubeletserving

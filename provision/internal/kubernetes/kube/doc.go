// Package kube is a client for the parts of the Kubernetes API that drover uses: server-side apply
// and dry-run comparison of objects, Node objects, certificate requests of kubelets, drains, and
// readiness checks that say what is missing.
//
// Reading methods change nothing: the only PATCH that they send is a dry run. A failed request is
// never reported as "absent". Values of Secrets never appear in results or errors.
package kube

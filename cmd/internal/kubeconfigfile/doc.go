// Package kubeconfigfile merges a cluster's credentials into a kubeconfig file. It never overwrites
// entries of other clusters.
package kubeconfigfile

// Package kubeconfig is `drover kubeconfig`: it issues kubeconfigs, lists them and takes them back.
//
// Unlike the other commands here it has no plan and takes no lock, so that a revocation never waits for a run.
package kubeconfig

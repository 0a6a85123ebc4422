// Package atomicfile replaces a file of the operator's, such as an inventory or a kubeconfig, in one step.
package atomicfile

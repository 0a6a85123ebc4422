// Package access keeps the rights of operators' kubeconfigs in the cluster.
//
// Kubernetes cannot revoke a certificate. So the certificate of a kubeconfig has no group, and a user name that no
// other certificate ever has. Its only rights come from one ClusterRoleBinding of that name, which can be deleted.
// The bindings are no part of the inventory: `drover apply` neither creates nor deletes them.
package access

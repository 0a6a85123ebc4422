// Package lbconfig has what `drover apply` and the controller's load balancer loop agree on: the settings, which
// apply writes into one Secret, and the names that users write on Services and namespaces.
package lbconfig

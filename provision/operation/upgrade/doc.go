// Package upgrade installs the versions of the inventory on all hosts, without stopping the cluster or its
// pods.
package upgrade

// Package apply makes the hosts and the cluster match the inventory.
package apply

// Package upgrade installs the versions of the inventory on all hosts while the cluster serves, one minor version at a
// time, and takes an upgrade back.
package upgrade

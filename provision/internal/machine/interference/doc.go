// Package interference finds settings that others have made on a host and that keep the cluster from working: systemd
// drop-ins that replace the command of a unit, firewall policies that drop forwarded packets, routes into the pod
// network, links that are down, and mounts that hide or lock the cluster's data. drover names them with a fix, and
// never changes them.
//
// The package has the shell functions that find them, for the probe and for the survey, and the judgement of what
// they print.
package interference

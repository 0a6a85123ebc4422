// Package foreign finds settings that others have made on a host and that keep the cluster from working: systemd
// drop-ins that replace the command of a unit, and firewall policies that drop forwarded packets. drover names them
// with a fix, and never changes them.
//
// The package has the shell functions that find them, for the probe and for the survey, and the judgement of what
// they print.
package foreign

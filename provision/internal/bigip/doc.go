// Package bigip groups what drover knows of a BIG-IP. bgp has its routing configuration and sessions. ltm keeps its
// virtual servers and pools, through icontrol, the client of its API. lbconfig has the settings that a run gives the
// controller for them. selfcheck tries all of that on a device.
package bigip

// Package status reports the health of a cluster and of its BGP sessions. It changes nothing.
package status

// Package observed holds what was found on the hosts and in the cluster at one moment.
//
// Only Collect writes a State. It has what every command must respect; a Reader reads the rest on demand.
// Decisions are made afterwards, by code that does no I/O.
package observed

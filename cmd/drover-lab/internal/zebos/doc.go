// Package zebos is the fixed translation between the ZebOS dialect a BIG-IP's
// imish speaks and the FRRouting a lab router runs.
//
// One table (table.go) defines, for every ZebOS command, the block it is valid in, its FRR equivalent, and
// its form in FRR's running configuration. All other commands are rejected: a lab router that accepted
// FRR's dialect would let drover ship configuration that no BIG-IP understands.
//
// The package is pure: it starts no process and opens no connection. All state
// lives in FRR; the two things FRR cannot hold (that a setting equal to FRR's
// default was made, and "bgp extended-asn-cap") are encoded in FRR's own
// configuration, see [State] and the table.
package zebos

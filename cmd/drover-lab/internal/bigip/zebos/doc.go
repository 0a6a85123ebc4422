// Package zebos translates between the commands of ZebOS, the routing suite behind a BIG-IP's imish shell, and
// those of FRRouting (FRR), which runs on a lab router.
//
// One table (table.go) defines, for every ZebOS command, the block it is valid in, its FRR equivalent, and its
// form in FRR's running configuration. All other commands are rejected: a lab router that accepted FRR's syntax
// would let tests pass with configuration that a BIG-IP rejects.
//
// The package starts no process, opens no connection and stores no state. Even settings that FRR lacks, such as
// "bgp extended-asn-cap", are encoded in FRR's configuration; see [State] and the table.
package zebos

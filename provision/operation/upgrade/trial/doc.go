// Package trial asks the programs of another version which of a cluster's settings they take, before any of them is put
// in service. They run on a master, without privileges and without a network, and with arguments that make them end.
package trial

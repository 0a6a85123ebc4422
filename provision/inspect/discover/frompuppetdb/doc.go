// Package frompuppetdb converts PuppetDB nodes to host blocks of the inventory, called rows here. It takes hand-written
// rows and the previous import into account, and does no I/O. It never drops a row because PuppetDB lacks the node;
// only a change to the inventory does that.
package frompuppetdb

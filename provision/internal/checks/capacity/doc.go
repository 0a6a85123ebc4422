// Package capacity checks whether a cluster is large enough for its workloads, before anything is changed.
// Tier 0 needs only the inventory, tier 1 also facts about the hosts and the running pods, and tier 2
// measurements on the hosts.
//
// Each check is a pure function that returns Checks: the measured value, the threshold with its formula
// and origin, and a fix. Reference documents all of them. The package does no I/O.
package capacity

// Package ltm keeps one partition of a BIG-IP, or of a pair, in step with the Services of one cluster.
//
// Each port of a Service is a pool with a monitor, and a virtual server for each source range. An
// object is the cluster's if its name begins with the cluster's prefix and its description is the
// cluster's mark; no other is changed. The device makes a node along with its first member and gives
// it no description, so a node is the cluster's if it has the name that the cluster gives to that
// address and still has no description.
//
// The pure function plan says which writes come next. Sync makes the first of them, after it has
// read the objects concerned anew, and plans again. What Load has read spares requests where nothing
// is to be done, and is never the reason for a change of an object. The API has no conditional
// write: an object that is replaced in the second between the read and the write is not noticed.
//
// Only timers are kept in memory. After a restart they begin anew, so members wait longer, never shorter.
package ltm

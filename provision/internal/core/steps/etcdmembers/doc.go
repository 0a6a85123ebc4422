// Package etcdmembers has the resources that change etcd's membership: a snapshot before any change, and
// the removal of a member, with or without moving the leadership first. They are used when masters
// join, are replaced or are removed. Whether a removal would cost the quorum is checked by the
// callers, and again by the etcd client.
package etcdmembers

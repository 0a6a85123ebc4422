// Package etcdquota judges how full etcd's database is, and says what takes the room and how to free it.
package etcdquota

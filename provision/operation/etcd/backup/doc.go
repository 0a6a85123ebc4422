// Package backup is `drover etcd snapshot` and `drover backup`: it saves etcd's data, and with them the cluster's keys.
//
// Both work in any state of the hosts and the API, as long as one master's etcd is usable. They take the fleet's lock,
// because they store a file on a master.
package backup

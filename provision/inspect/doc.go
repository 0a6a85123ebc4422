// Package inspect groups the commands that only read: status (the health of a cluster), readiness (preflight and
// capacity), certs, and discover (inventories from what exists).
package inspect

// Package inspect groups the commands that change no cluster: status (the health of one), readiness (preflight and
// capacity), certs, discover (inventories from what exists), and artifacts (the lock file).
package inspect

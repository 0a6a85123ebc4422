// Package probe reads a host: one read-only script, in one round trip, returns a Snapshot of
// everything that drover may have put there. Planning compares the wanted state with snapshots
// only.
//
// The script needs POSIX sh, coreutils, find and systemd. It writes nothing.
package probe

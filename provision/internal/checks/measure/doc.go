// Package measure takes the measurements for the tier 2 capacity checks: write latency of etcd's disk, round-trip time to the
// other masters, and CPU steal.
//
// It runs one script for a few seconds, which needs POSIX sh and coreutils, and uses ping if available. The disk test writes a
// few hundred kilobytes to an unlinked file next to etcd's data, so nothing is left behind. It is skipped while etcd runs, unless
// Scope.Live is set.
package measure

// Package lockfile provides a file lock between processes. The kernel releases the lock when its holder exits,
// so a crash cannot leave a stale lock.
package lockfile

// Package image builds and caches the root file systems of a lab's machines. The cache key is a hash of the
// Debian release, package lists and setup scripts. Each machine mounts a writable overlay on an image, so the
// image never changes.
package image

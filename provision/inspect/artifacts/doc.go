// Package artifacts is `drover artifacts lock`, `bundle` and `copy`: it reads releases and images where hosts would get
// them, pins their digests in the lock file, and brings them into a file or a registry. It connects to no host.
package artifacts

// Package artifacts is `drover artifacts lock`: it reads releases and images where hosts will get them, and pins their
// digests in the lock file. It connects to no host.
package artifacts

// Package gotool runs the go command reproducibly. It overrides the flags, workspaces and experiments in the
// caller's environment, and keeps only the settings that locate modules and caches.
package gotool

// Package resource has the kinds of resources that drover manages: files, certificates, binaries,
// systemd units, kernel settings, API objects, and the conditions that a cluster must meet before
// the next change. There is one file per kind.
//
// A resource describes the wanted state as data, derives the current state from observations, and
// applies the difference. Resources do not report their own success: the engine observes them again
// after each change.
package resource

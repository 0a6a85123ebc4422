// Package mirror serves the output of package components to a lab's machines: release files over HTTP under
// their upstream paths, and container images through a read-only registry. Files and image layers are read from
// disk for each request.
package mirror

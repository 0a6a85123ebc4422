// Package components builds the binaries and container images that a lab's machines install. Binaries are
// compiled from pinned Go modules and packaged like the upstream releases. The output of one build recipe
// is called a set. Each set is cached in its own directory outside the checkout, keyed by its inputs.
// Cached sets are reused; incomplete ones are ignored.
//
// With Download the release files are fetched from upstream instead, and
// checked against published and pinned digests.
//
// The package knows nothing of labs, hosts or networks, and installs no
// packages: AptPackages says what has to be there.
package components

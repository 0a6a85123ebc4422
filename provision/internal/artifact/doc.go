// Package artifact downloads and verifies releases: the binaries, archives and manifests of a cluster's
// components. URLs follow upstream's layout. Expected digests come from a lock file next to the inventory,
// because an attacker who controls a mirror could change its checksum files too. The package also uploads
// releases to hosts that do not download them, pins and copies images, and writes and reads bundles of both.
package artifact

// Package fanout lets hosts download release files from each other, so that each file is fetched only about once
// from its origin: a mirror, or the machine that runs drover.
//
// Swarm schedules which host downloads from which, and does no I/O. A host with a verified copy serves a few
// others at once, so n hosts need about log n rounds. Each host verifies what it receives, and a host that
// serves a corrupt copy is no longer used as a source.
//
// Peers performs the transfers. A host serves its copies over HTTP from a transient systemd unit, which stops
// when all downloads are done, when drover's SSH connection closes, or after a time limit.
package fanout

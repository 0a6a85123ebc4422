// Package puppetdbtest is a fake PuppetDB. It serves the query API v4 with mutual TLS, or plain
// HTTP on loopback. Responses follow PuppetDB's documentation, and unknown fields and operators are
// rejected.
package puppetdbtest

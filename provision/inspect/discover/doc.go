// Package discover groups what writes an inventory from what exists: draft from what hosts say over SSH, for `drover
// inventory init`, and intake from PuppetDB, for `drover inventory import`.
package discover

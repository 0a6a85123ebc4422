// Package discover makes an inventory from what exists: from what hosts say over SSH, for `drover inventory init`, and
// from PuppetDB, for `drover inventory import`. It does the reading; the packages below it are pure.
package discover

// Package support writes the archive of `drover support`. Each of its files passes one function that removes secrets.
// It has no file of a host and no configuration of BIRD or a BIG-IP, because those hold secrets under any name.
package support

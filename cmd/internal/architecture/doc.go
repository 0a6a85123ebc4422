// Package architecture has only tests. They check the module's non-test code against structural rules: which
// imports are allowed, which packages may print output or modify the observed cluster state, which phrases
// comments and messages must avoid, and that only package diag writes the mark of a fix.
package architecture

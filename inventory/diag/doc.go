// Package diag has the type of the problems that drover reports: what is wrong, where in the
// inventory or on which host, and how to fix it. Errors and texts that are no Problem get their fix
// from WithFix and FixMark.
//
// Every package may import diag, and diag imports no other package of drover. It never reads files:
// the code that creates a Problem also sets its source line, because it knows which lines have
// secrets.
package diag

// Package details adds to the pending changes of a plan what an operator needs to approve them: the
// changed lines of files, and what each change interrupts.
package details

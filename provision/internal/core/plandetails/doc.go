// Package plandetails annotates the pending changes of a plan to help an operator review them. It adds the diffs of
// files, and says which connections or pods each change will interrupt.
package plandetails

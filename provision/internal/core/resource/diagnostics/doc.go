// Package diagnostics collects what an operator would check next when something did not start: the
// journal of a unit, the processes on its ports, and the events and logs of pods.
//
// The result is short, and its collection has a time limit. A failure to collect it never hides the
// original error.
package diagnostics

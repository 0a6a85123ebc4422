// Package plan holds what drover decides to do as plain data: the wanted state, the observed state, and
// their difference. Text output, JSON, saved plans and the engine all use the same value, so what is shown
// is what runs.
//
// A plan never contains secrets, and the package does no I/O.
package plan

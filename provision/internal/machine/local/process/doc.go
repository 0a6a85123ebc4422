// Package process identifies processes on the machine where drover runs, so that one is never taken for a later one
// with its PID.
package process

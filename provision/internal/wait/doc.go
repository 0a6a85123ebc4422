// Package wait waits for conditions. Each condition has a description and a time limit. When the
// limit passes, the error contains the last reason why the condition was not met.
//
// All waits in drover go through For, so that each has a limit and reports its progress. The context carries
// a Factor that stretches these limits, and those of WithTimeout.
package wait

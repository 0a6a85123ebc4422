// Package report holds the events and the final report of a run as plain data. Package view renders them
// as a live display, plain lines or JSON.
package report

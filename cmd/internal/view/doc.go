// Package view renders drover's results as text or JSON. It writes data to standard output and messages to
// standard error. JSON output has a schema_version, and is byte-identical for the same data.
package view

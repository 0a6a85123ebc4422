// Package cli is drover's command line. Each command parses its flags, calls packages inventory and
// provision, and renders the result with package view. testdata/surface.golden pins what scripts
// rely on: commands, flags and exit codes.
package cli

// Package debian builds Debian root file systems with mmdebstrap, and installs packages on the machine that runs
// drover-lab.
//
// It turns a list of packages into a directory tree or a tarball. It uses this machine's apt sources, so a
// company's Debian mirror needs no extra configuration.
package debian

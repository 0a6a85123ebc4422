// Package preflight checks this machine before a lab is created: privileges, tools, kernel
// features, disk space, memory and address conflicts. It reports all problems at once, each with a
// fix.
package preflight

// Package ospackage lists the operating system packages that drover needs on a host.
package ospackage

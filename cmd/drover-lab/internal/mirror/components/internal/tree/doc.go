// Package tree writes reproducible tar archives: sorted names, a fixed modification time and a
// fixed owner.
package tree

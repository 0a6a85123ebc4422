// Package remove removes machines from a cluster, and replaces them with new ones.
package remove

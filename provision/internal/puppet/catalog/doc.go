// Package catalog reads what Puppet manages on a host, from the catalog that the Puppet agent caches, and finds
// conflicts with what drover is about to change. It has no side effects. Because a catalog may contain secrets,
// only resource types, titles and the parameters needed to find conflicts are kept.
package catalog

// Package reset removes what drover installed from some hosts, or destroys the whole cluster.
package reset

// Package selfcheck finds out whether a BIG-IP and its user do what drover relies on. It goes through the code of the
// controller, under a cluster ID of its own, because only that finds a request that a device takes otherwise than meant.
//
// steps.go lists the steps. That is also the one list of the forms that drover sends and no source shows.
package selfcheck

// Package bgppassword changes the passwords of a running cluster's BGP sessions, one BIG-IP after the other.
package bgppassword

// Package password changes the passwords of a running cluster's BGP sessions, one BIG-IP after the other.
package password

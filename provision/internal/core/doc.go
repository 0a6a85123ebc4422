// Package core groups what all commands share, and knows none of them. A run goes through its packages in this order:
// observed finds what is there; assess says what that means, with identity and versions; desired renders what is
// wanted, as the kinds of package resource; plandetails explains the difference; engine makes the changes. steps has
// the changes that several operations share, and lbservices what a run does for Services on the BIG-IPs.
package core

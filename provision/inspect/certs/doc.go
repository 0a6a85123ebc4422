// Package certs lists the certificates on a cluster's hosts: until when each is valid, which program uses it, and what
// renews it. It asks each host once over SSH and needs no API, so it also works when certificates have expired.
package certs

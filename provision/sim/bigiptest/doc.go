// Package bigiptest is the management API of a BIG-IP (iControl REST), in memory. Unit tests serve a
// [Device] with httptest; the lab serves one too, and carries the traffic that its [Config] describes.
//
// Shapes, defaults and errors follow recorded replies of TMOS 12 to 17. A comment that begins with
// "Unverified" marks behavior for which no recorded reply is known. There the device takes the choice
// that is harder on a client.
//
// Objects are named by their full path, such as "/k8s/web", and members as "/k8s/10.2.0.5:8080".
// iRules are stored, not parsed. FQDN nodes, VLANs, policies, certificates and file uploads are missing.
package bigiptest

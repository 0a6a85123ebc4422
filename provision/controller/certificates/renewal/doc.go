// Package renewal renews the certificates that drover made for a master, on that master, with the CA keys that it has.
// It needs neither the API nor a valid certificate.
//
// A certificate keeps its key, so a renewal is the rename of one file: no reader ever finds a key that does not match,
// and a crash leaves the old certificate or the new one. Nothing is restarted. etcd and its clients read their files
// for each connection, the API server watches its own, and client-go reads them again every five minutes.
package renewal

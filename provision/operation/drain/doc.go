// Package drain implements the cordon, drain and uncordon operations on nodes. They change only Kubernetes API
// objects, and nothing on the hosts.
package drain

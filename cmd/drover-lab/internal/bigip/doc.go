// Package bigip adds load balancing to the routers that stand in for a lab's BIG-IPs: the management API of package
// bigiptest over HTTPS, and a data plane that follows what is configured there.
//
// One background process serves all BIG-IPs of a lab, so that two of them can be a pair. Its sockets are in the
// routers' network namespaces, so cuts and bandwidth limits apply to them. A BIG-IP is on while its router is, and
// keeps its saved configuration as long as the process runs.
package bigip

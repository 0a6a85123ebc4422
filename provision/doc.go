// Package provision installs and changes clusters. A Client observes a cluster and returns the Plan for an
// operation. Applying the plan requires a Lock, the cluster-wide "fleet lock" that excludes other drover runs;
// Lock.Apply returns the Result. The read-only reports are in the folder inspect.
package provision

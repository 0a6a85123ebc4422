// Package provision changes clusters. A Client observes one and returns the Plan of an operation. A Lock, which is
// the fleet lock while this run holds it, applies the plan and returns the Result. The read-only reports are in
// packages status and readiness.
package provision

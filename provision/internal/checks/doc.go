// Package checks groups what judges hosts before anything is changed. preflight says whether they can run a cluster,
// and connectivity tries the ports between them. capacity says whether the workloads fit, with allocatable, placement
// and measure. Package readiness runs the checks.
package checks

// Package checks groups what judges hosts before anything is changed. preflight says whether they can run a cluster,
// and reach tries the connections between them. capacity says whether the workloads fit, with allocatable, placement
// and measure. Package readiness runs the checks.
package checks

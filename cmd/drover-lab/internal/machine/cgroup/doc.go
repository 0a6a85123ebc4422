// Package cgroup puts each machine and service of a lab into its own control group. It supports
// cgroup v1, v2 and the hybrid layout.
//
// Control groups make cleanup reliable: every process that a lab starts, even an orphan, stays in
// the lab's group and can be killed there.
package cgroup

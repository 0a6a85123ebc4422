// Package state defines the directory layout of a lab, and stores the lab's topology in lab.json. Runtime state
// is never stored but read from the kernel each time, so a killed command cannot leave a stale record.
package state

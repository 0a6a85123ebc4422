// Package reset removes what drover installed on a host, and nothing else. The same script lists and removes. It determines
// ownership from records on the host, such as drover's unit files and release records. These records are removed last, so that
// the next run can finish an interrupted reset.
package reset

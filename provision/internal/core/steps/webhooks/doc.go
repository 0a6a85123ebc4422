// Package webhooks has the steps that set the admission webhooks of others aside for a run, and put them back. A webhook
// that fails closed refuses writes while its pods are down, and those pods may be waiting for these very writes.
package webhooks

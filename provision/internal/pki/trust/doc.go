// Package trust manages the secrets that a cluster's masters share: the three CAs, the key that signs service account tokens, and
// the key that encrypts Secrets at rest. They are stored only on the masters. drover holds them in memory during a run and never
// writes them to the local disk.
package trust

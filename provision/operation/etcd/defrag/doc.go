// Package defrag is `drover etcd defrag`: it gives etcd's database room again, and clears the alarm NOSPACE.
package defrag

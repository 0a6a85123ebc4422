// Package redact removes secrets from text just before it is logged or shown. It is a safety net:
// code must keep secrets out of its messages, but a host may echo its input in an error.
package redact

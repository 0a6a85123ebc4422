//go:build !linux

package controller

// releaseCode does nothing: masters run Linux.
func releaseCode() error { return nil }

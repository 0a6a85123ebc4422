//go:build !linux

package snapshot

import "errors"

// diskKiB fails: masters run Linux.
func diskKiB(string) (free, total int64, err error) { return 0, 0, errors.ErrUnsupported }

func onOneDisk(string, ...string) bool { return true }

package controller

import (
	"errors"
	"fmt"
	"os"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// releaseCode takes the program's code out of the resident memory of the process, and the kernel maps again what is
// used. The initializers of all of drover's packages have brought in much that the controller never runs.
func releaseCode() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	self, err := procfs.Self()
	if err != nil {
		return err
	}
	mappings, err := self.ProcMaps()
	if err != nil {
		return err
	}
	for _, m := range mappings {
		// Only code is sure to be as in the file. Read-only data may hold relocations, which would be lost.
		if m.Pathname == program && m.Perms.Execute && !m.Perms.Write {
			if _, _, errno := unix.Syscall(unix.SYS_MADVISE, m.StartAddr, m.EndAddr-m.StartAddr, unix.MADV_DONTNEED); errno != 0 {
				return fmt.Errorf("madvise: %w", errno)
			}
			return nil
		}
	}
	return errors.New("no code is mapped from " + program)
}

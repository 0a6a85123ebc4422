package tiertest

import (
	"os"
	"syscall"
	"testing"
)

// DropRoot runs the rest of the test without root's rights, also if root started it.
// This holds for the whole process, so the test must not be parallel.
func DropRoot(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		return
	}
	const nobody = 65534
	if err := syscall.Seteuid(nobody); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Seteuid(0); err != nil {
			t.Error(err)
		}
	})
}

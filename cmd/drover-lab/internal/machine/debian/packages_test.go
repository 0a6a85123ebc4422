package debian_test

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/debian"
	"github.com/droverctl/drover/inventory/tiertest"
)

// While another package manager holds apt's lock, Install waits, and says for whom.
func TestInstallWaitsForAnotherPackageManager(t *testing.T) {
	tiertest.Root(t)
	tiertest.Program(t, "apt-get")
	lock, err := os.OpenFile("/var/lib/dpkg/lock-frontend", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := syscall.FcntlFlock(lock.Fd(), syscall.F_SETLKW, &syscall.Flock_t{Type: syscall.F_WRLCK}); err != nil {
		t.Fatal(err)
	}
	var said []string
	err = debian.Install(t.Context(), []string{"coreutils"}, func(holder string) { // which every Debian has
		said = append(said, holder)
		if err := syscall.FcntlFlock(lock.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_UNLCK}); err != nil {
			t.Error(err)
		}
	})
	if err != nil {
		t.Error(err)
	}
	if want := fmt.Sprintf("process %d (", os.Getpid()); len(said) != 1 || !strings.HasPrefix(said[0], want) {
		t.Errorf("it said %q, want one that begins with %q", said, want)
	}
}

package debian

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// This file installs Debian packages on the machine that runs drover-lab.

// Missing returns those of the packages that are not installed, sorted.
func Missing(ctx context.Context, packages []string) ([]string, error) {
	var missing []string
	for _, p := range packages {
		out, err := exec.CommandContext(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status}", p).Output()
		if err != nil && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if string(out) != "installed" { // dpkg-query fails for an unknown package, which counts as missing
			missing = append(missing, p)
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing), nil
}

// IsDebian reports whether Debian packages can be installed on this machine.
func IsDebian() bool {
	_, err := os.Stat("/usr/bin/apt-get")
	return err == nil
}

// patience is how long Install waits for another package manager; after a boot,
// unattended upgrades can take that long.
const patience = 15 * time.Minute

// retryEvery is how often a lock that another package manager holds is tried again.
const retryEvery = 2 * time.Second

// Install installs packages on this machine, without recommended ones, which might start services. If another
// package manager holds the apt or dpkg lock, Install calls the function waiting once, and retries.
func Install(ctx context.Context, packages []string, waiting func(holder string)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, args := range [][]string{
		{"update", "--quiet"},
		append([]string{"install", "--yes", "--quiet", "--no-install-recommends"}, packages...),
	} {
		for {
			out, err := aptGet(ctx, args)
			if err == nil {
				break
			}
			holder := lockHolder(out)
			if holder == "" || ctx.Err() != nil {
				return fmt.Errorf("apt-get %s: %w\n%s", strings.Join(args, " "), err, lastLines(out, 15))
			}
			if waiting != nil {
				waiting(holder)
				waiting = nil
			}
			select {
			case <-ctx.Done():
			case <-time.After(retryEvery):
			}
		}
	}
	return nil
}

func aptGet(ctx context.Context, args []string) (string, error) {
	cmd := exec.CommandContext(ctx, "apt-get", args...) //nolint:gosec // names from our own lists
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // SIGKILL would leave dpkg in an inconsistent state
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run()
	return out.String(), err
}

// lockHolder returns the holder of the lock that apt-get's output complains about, as in "process 4711 (apt-get)".
// It returns "" if apt-get failed for another reason.
func lockHolder(out string) string {
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "E: Could not get lock ") {
			continue
		}
		if _, by, ok := strings.Cut(strings.TrimSpace(line), "It is held by "); ok {
			return strings.TrimSuffix(by, ".")
		}
		return "another package manager"
	}
	return ""
}

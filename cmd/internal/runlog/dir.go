package runlog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// None is the value of Options.Dir that disables the log.
const None = "none"

// Keep is how many logs are kept for each command. The limit is per command so that frequent checks
// do not displace the logs of runs that changed something.
const Keep = 50

// Dir returns the default log directory.
func Dir(getenv func(string) string) (string, error) {
	if state := getenv("XDG_STATE_HOME"); filepath.IsAbs(state) { // the XDG specification ignores relative paths
		return filepath.Join(state, "drover", "runs"), nil
	}
	home := getenv("HOME")
	if home == "" && os.Geteuid() == 0 {
		return "/var/log/drover", nil // Puppet runs commands as root without $HOME
	}
	if home == "" {
		u, err := user.Current()
		if err != nil {
			return "", fmt.Errorf("$HOME is not set: %w", err)
		}
		home = u.HomeDir
	}
	return filepath.Join(home, ".local", "state", "drover", "runs"), nil
}

// prepare creates the directory. The default one (own) always gets mode 0700; an existing directory
// that the operator chose keeps its mode.
func prepare(dir string, own bool) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	if own && info.Mode().Perm() != 0o700 {
		return os.Chmod(dir, 0o700) //nolint:gosec // a directory
	}
	return nil
}

// fileName returns a name that sorts by time and is unique among concurrent runs.
func fileName(at time.Time, command string) string {
	return fmt.Sprintf("%s-%d-%s.jsonl", at.UTC().Format("20060102T150405.000Z"), os.Getpid(), command)
}

// logName matches the result of fileName, and captures the command.
var logName = regexp.MustCompile(`^\d{8}T\d{6}\.\d{3}Z-\d+-([a-z-]+)\.jsonl$`)

// prune removes all but the newest Keep logs of a command. It leaves other files alone.
func prune(dir, command string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var names []string
	for _, e := range entries {
		if m := logName.FindStringSubmatch(e.Name()); m != nil && m[1] == command && e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	slices.SortFunc(names, strings.Compare) // their names begin with the time
	var errs []error
	for _, name := range names[:max(0, len(names)-Keep)] {
		if err := os.Remove(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) { // another run was faster
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

package tiertest

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// fixedSeed is the seed of every run but the soak's. The Makefile gives rapid the same.
const fixedSeed = 1

// IsSoak reports whether the soak runs this test, which then uses its full counts.
func IsSoak() bool { return os.Getenv("DROVER_SOAK") != "" }

// IsReal reports whether tests may use root and real programs. A test calls Real instead; this is for TestMain.
func IsReal() bool { return os.Getenv("DROVER_REAL") != "" || IsSoak() }

// Soak skips the test outside the soak. A part in .ci/parts has to name the test.
func Soak(t testing.TB) {
	t.Helper()
	if !IsSoak() {
		t.Skip("`make soak` runs this")
	}
}

// Real skips the test in `make test`, because it needs more than Go and a shell.
func Real(t testing.TB) {
	t.Helper()
	if !IsReal() {
		t.Skip("it needs root or real programs: see `make ci`")
	}
}

// Root is like Real, and fails the test unless root runs it.
func Root(t testing.TB) {
	t.Helper()
	Real(t)
	if os.Geteuid() != 0 {
		t.Fatal("this test needs root: run it with sudo")
	}
}

// Program is like Real, and returns the path of a program, given by its path or its name in PATH.
// It fails the test if the program is missing.
func Program(t testing.TB, name string) string {
	t.Helper()
	Real(t)
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%v: on Debian, `sudo .ci/tools soak` installs all that tests need", err)
	}
	return path
}

// Seed returns the seed for all that a test draws: DROVER_SEED, or a constant. It logs the seed, and fails the test
// if the variable is not a number.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(fixedSeed)
	if text := os.Getenv("DROVER_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("DROVER_SEED: %v", err)
		}
	}
	t.Logf("repeat with SEED=%d", seed)
	return seed
}

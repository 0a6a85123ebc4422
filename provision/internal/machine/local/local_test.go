package local

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
)

func TestRun(t *testing.T) {
	res, err := Host("m1").Run(t.Context(), host.Cmd{Argv: []string{"sh", "-c", "head -c 200000 /dev/zero; echo no >&2; exit 3"}})
	if exit := (*host.ExitError)(nil); !errors.As(err, &exit) || exit.Exit != 3 || exit.Stderr != "no" || len(res.Stdout) != 64<<10 {
		t.Errorf("%d bytes, %v", len(res.Stdout), err)
	}
	// A child that went on would hold the output open until the grace period ends.
	began := time.Now()
	_, err = Host("m1").Run(t.Context(), host.Cmd{Limit: 100 * time.Millisecond, Argv: []string{"sh", "-c", "sleep 60; :"}})
	if err == nil || !strings.Contains(err.Error(), "did not end within 100ms") || time.Since(began) >= grace {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

func TestServicePassesArgumentsAndResults(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(bin+"/systemd-run", []byte("#!/bin/sh\nshift $(($# - 2))\nexec \"$@\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	s := Service{Host: "m1", Dir: t.TempDir()}
	res, err := s.Run(t.Context(), host.Cmd{Argv: []string{"sh", "-c", `echo "$0"; echo no >&2; exit 3`, "it's $HOME %s"}})
	if exit := (*host.ExitError)(nil); !errors.As(err, &exit) || exit.Exit != 3 || exit.Stderr != "no" || string(res.Stdout) != "it's $HOME %s\n" {
		t.Errorf("%q, %v", res.Stdout, err)
	}
	if left, err := os.ReadDir(s.Dir); err != nil || len(left) > 0 {
		t.Error(left, err)
	}
}

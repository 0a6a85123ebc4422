package imish

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// FRR is the interface to the FRRouting daemons, on which this package emulates imish, the routing shell of
// a BIG-IP.
type FRR interface {
	// Show returns what a show command prints.
	Show(ctx context.Context, command string) (string, error)
	// Apply enters configuration lines. Rejected lines are reported in the output, not as an error.
	Apply(ctx context.Context, script string) (stdout, stderr string, err error)
	// Save persists the running configuration across reboots.
	Save(ctx context.Context) error
}

// Vtysh implements [FRR] by running vtysh, FRRouting's command-line shell.
type Vtysh struct {
	Args []string // extra leading arguments for vtysh, such as a non-default socket directory
}

// Show implements [FRR].
func (v Vtysh) Show(ctx context.Context, command string) (string, error) {
	stdout, stderr, err := v.run(ctx, "", "-c", command)
	if err != nil {
		return "", fmt.Errorf("asking FRR for %q: %w: %s", command, err, strings.TrimSpace(stdout+stderr))
	}
	return stdout, nil
}

// Apply implements [FRR].
func (v Vtysh) Apply(ctx context.Context, script string) (string, string, error) {
	stdout, stderr, err := v.run(ctx, script, "-f", "/dev/stdin")
	// vtysh also exits with an error if it only rejected some lines. It then prints "line N: …" for each.
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && strings.Contains(stderr, "line ") {
		err = nil // refused lines, which the caller reads from the output
	}
	if err != nil { // omit the output from the error: it may echo secrets from the script
		return "", "", fmt.Errorf("giving FRR its configuration: %w", err)
	}
	return stdout, stderr, nil
}

// Save implements [FRR].
func (v Vtysh) Save(ctx context.Context) error {
	stdout, stderr, err := v.run(ctx, "", "-c", "write memory")
	if err != nil {
		return fmt.Errorf("saving FRR's configuration: %w: %s", err, strings.TrimSpace(stdout+stderr))
	}
	return nil
}

func (v Vtysh) run(ctx context.Context, stdin string, args ...string) (string, string, error) {
	cmd := exec.CommandContext(ctx, "vtysh", append(v.Args[:len(v.Args):len(v.Args)], args...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	err := cmd.Run()
	return stdout.String(), stderr.String(), err
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// This file defines drover's exit codes and maps errors to them. The "fleet's lock" is the cluster-wide lock that
// lets only one drover run change the hosts at a time.

// Exit codes. They are API: documented, tested, never reused.
const (
	exitOK          = 0
	exitError       = 1
	exitChanges     = 2
	exitCapacity    = 3
	exitWarnings    = 4
	exitUsage       = 64
	exitInventory   = 65
	exitUnreachable = 69
	exitBusy        = 75
	exitAuth        = 77
	exitHangup      = 129
	exitInterrupt   = 130
	exitTerminated  = 143
)

// exitCodes is the content of `drover help exit-codes`.
var exitCodes = []struct {
	code    int
	meaning string
}{
	{exitOK, "done, or nothing to do; check: the cluster matches the inventory, or a run is applying it"},
	{exitError, "error, or a preflight check failed (preflight, apply), or the deadline passed (--deadline)"},
	{exitChanges, "there are changes to make (check, plan, inventory fmt and import --check; apply with --detailed-exitcode), or something is unhealthy (status, bgp status)"},
	{exitCapacity, "not enough capacity: a capacity check FAILs"},
	{exitWarnings, "warnings, with --fail-on=warn (validate, capacity, preflight)"},
	{exitUsage, "wrong usage"},
	{exitInventory, "the inventory is not valid, or conflicts with the existing cluster"},
	{exitUnreachable, "a host is unreachable or left out, or did not answer before the deadline"},
	{exitBusy, "another drover holds the fleet's lock, or it was lost"},
	{exitAuth, "a host rejects the login, or its host key is unknown or has changed"},
	{exitHangup, "its terminal was closed (SIGHUP)"},
	{exitInterrupt, "interrupted (SIGINT)"},
	{exitTerminated, "terminated (SIGTERM)"},
}

// codeError is an error with a specific exit code. A nil err means that the command has already
// printed its result.
type codeError struct {
	code int
	err  error
}

func (e codeError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e codeError) Unwrap() error { return e.err }

// usageError returns the error for an invalid command, flag or argument.
func usageError(format string, args ...any) error {
	return codeError{exitUsage, fmt.Errorf(format, args...)}
}

// Signal is the cause of a context that a signal has canceled.
type Signal struct{ syscall.Signal }

func (s Signal) Error() string { return "stopped by a signal: " + s.Signal.String() }

// exitCode maps the result of a command to the process's exit code. An error may wrap several of these types, so
// the order of the cases is their precedence.
func exitCode(ctx context.Context, err error) int {
	var own codeError
	var problems diag.Problems // an invalid inventory
	var unreachable *host.UnreachableError
	var auth *host.AuthError
	var unasked *provision.UnreachedMastersError // a new cluster is refused, because masters are unreachable
	var busy *provision.LockBusyError
	var lost *provision.LockLostError
	var signal Signal
	var late *DeadlineError
	var cut *provision.ProbeInterruptedError // the run was stopped while it probed the hosts
	switch {
	case err == nil:
		return exitOK
	case errors.As(context.Cause(ctx), &signal):
		return 128 + int(signal.Signal) // the shell's convention
	case errors.As(err, &own):
		return own.code
	// Hosts that had not answered when the run was stopped count as unreachable, unless the run was stopped because
	// it lost the lock.
	case errors.As(err, &cut) && len(cut.Hosts) > 0 && !errors.As(err, &lost):
		return exitUnreachable
	case errors.As(err, &late):
		return exitError
	case errors.As(err, &busy), errors.As(err, &lost):
		return exitBusy
	case errors.As(err, &problems):
		return exitInventory
	case errors.As(err, &auth):
		return exitAuth
	case errors.As(err, &unreachable), errors.As(err, &unasked), errors.As(err, new(*provision.LeftOutError)):
		return exitUnreachable
	case errors.Is(err, readiness.ErrCapacity):
		return exitCapacity
	}
	return exitError
}

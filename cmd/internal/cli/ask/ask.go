// Package ask prompts for secrets on the controlling terminal, without echo.
package ask

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"golang.org/x/term"
)

// ErrNoTerminal means that the process has no controlling terminal.
var ErrNoTerminal = errors.New("there is no terminal to ask on")

// Terminal prompts for one secret at a time. It uses /dev/tty, even if the standard streams are
// redirected. The zero value is ready for use.
type Terminal struct {
	mu sync.Mutex
}

// Present reports whether the process has a controlling terminal.
func (t *Terminal) Present() bool {
	tty, err := open()
	if err != nil {
		return false
	}
	tty.Close()
	return true
}

func open() (*os.File, error) {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoTerminal, err)
	}
	return tty, nil
}

// Secret prints a prompt and reads a line without echo. If ctx is canceled first, it restores the
// terminal's settings.
func (t *Terminal) Secret(ctx context.Context, question string) ([]byte, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	tty, err := open()
	if err != nil {
		return nil, err
	}
	before, err := term.GetState(int(tty.Fd()))
	if err != nil {
		tty.Close()
		return nil, fmt.Errorf("%w: %w", ErrNoTerminal, err)
	}
	fmt.Fprint(tty, question)
	type answer struct {
		line []byte
		err  error
	}
	answers := make(chan answer, 1)
	go func() { // the read cannot be canceled; it may last until the process exits
		line, err := term.ReadPassword(int(tty.Fd()))
		fmt.Fprintln(tty) // the newline was not echoed
		tty.Close()
		answers <- answer{line, err}
	}()
	select {
	case a := <-answers:
		if a.err != nil {
			return nil, fmt.Errorf("nothing was answered: %w", a.err)
		}
		return a.line, nil
	case <-ctx.Done():
		_ = term.Restore(int(tty.Fd()), before) // best effort
		fmt.Fprintln(tty)
		return nil, context.Cause(ctx)
	}
}

package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"
)

// confirmName asks a question that the operator confirms by typing name, the cluster's name. It returns an error
// for any other answer. If yes is set, it does not ask. The parameter "not" is the start of the error message, such
// as "not applied". flag is the command-line flag that sets yes, which the error suggests.
func (a *app) confirmName(ctx context.Context, name string, yes bool, question, not, flag string) error {
	if yes {
		return nil
	}
	if a.nonInteractive {
		return usageError("%s: this command needs confirmation: with --non-interactive, add %s", not, flag)
	}
	a.view.Ask(fmt.Sprintf("%s Type %s for yes", question, name))
	answer, err := a.answer(ctx)
	if err == nil && answer != name {
		err = fmt.Errorf("%s: the answer was not the cluster's name; %s skips the question", not, flag)
	}
	return err
}

// answer reads one line from standard input. It returns early if ctx is canceled, and returns "" at the end of the
// input.
func (a *app) answer(ctx context.Context) (string, error) {
	answers := make(chan string, 1)
	go func() { // may block until the process exits
		if a.input == nil {
			a.input = bufio.NewReader(a.streams.In) // shared by all questions, because it buffers
		}
		line, _ := a.input.ReadString('\n')
		answers <- strings.TrimSpace(line)
	}()
	select {
	case <-ctx.Done():
		return "", context.Cause(ctx)
	case answer := <-answers:
		return answer, nil
	}
}

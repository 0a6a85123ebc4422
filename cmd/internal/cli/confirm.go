package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"
)

// confirmName asks the operator a question whose yes is the cluster's name.
func (a *app) confirmName(ctx context.Context, name string, yes bool, question, not, flag string) error {
	if yes {
		return nil
	}
	if a.nonInteractive {
		return usageError("%s: --non-interactive asks nobody, and this takes an answer: %s is one", not, flag)
	}
	a.view.Ask(fmt.Sprintf("%s Type %s for yes", question, name))
	answer, err := a.answer(ctx)
	if err == nil && answer != name {
		err = fmt.Errorf("%s: the answer was not the cluster's name; %s asks nothing", not, flag)
	}
	return err
}

// answer is the next line of the operator's.
func (a *app) answer(ctx context.Context) (string, error) {
	answers := make(chan string, 1)
	go func() { // ends with the process's input, at the latest with the process
		if a.input == nil {
			a.input = bufio.NewReader(a.streams.In) // one for all questions: it reads ahead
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

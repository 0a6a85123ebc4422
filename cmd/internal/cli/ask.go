package cli

import (
	"context"
	"fmt"
	"sync"

	"github.com/droverctl/drover/cmd/internal/view"
)

// This file prompts on the terminal for the secrets that SSH access needs: the sudo password and key passphrases.

// askForSudo prompts for the sudo password. It runs before any host is contacted, so that the
// operator does not have to wait for the prompt.
func (a *app) askForSudo(ctx context.Context) error {
	if !a.terminal.Present() {
		return usageError("--ask-become-pass asks on a terminal, and there is none: write ssh { become_password = file(…) } into the inventory")
	}
	password, err := a.terminal.Secret(ctx, "Password for sudo on the hosts: ")
	if err != nil {
		return err
	}
	a.secrets.Hide(string(password)) // redact it from messages
	a.sudoPassword = func(context.Context) (string, error) { return string(password), nil }
	return nil
}

// passphrases returns a function that prompts for the passphrase of an encrypted SSH key, and pauses the progress
// display p meanwhile. A second call for a key means that the answer was wrong. p may be nil.
func (a *app) passphrases(p *view.Progress) func(context.Context, string) ([]byte, error) {
	var mu sync.Mutex
	asked := map[string]bool{}
	return func(ctx context.Context, file string) (phrase []byte, err error) {
		question := fmt.Sprintf("Passphrase for %s: ", file)
		mu.Lock()
		if asked[file] {
			question = "Wrong passphrase. " + question
		}
		asked[file] = true
		mu.Unlock()
		aside := func(do func()) { do() }
		if p != nil {
			aside = p.Aside
		}
		aside(func() { phrase, err = a.terminal.Secret(ctx, question) })
		return phrase, err
	}
}

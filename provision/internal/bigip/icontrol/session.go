package icontrol

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

// After a refused login the next is tried this much later, twice as late each time: a device locks
// a user out after a few wrong passwords.
const (
	firstLoginPause = 5 * time.Second
	lastLoginPause  = 5 * time.Minute
)

// session is the one token of a client. A device gives a user 100 at most.
type session struct {
	turn    wait.Mutex // guards the other fields
	token   string
	until   time.Time // of the token, or of the refusal
	refusal error
	pause   time.Duration
}

// authorized sends a request with the token, and once more with a new one if the device has lost it.
func (c *Client) authorized(ctx context.Context, method, path string, body, into any) error {
	token, err := c.token(ctx, "")
	if err != nil {
		return err
	}
	if err = c.send(ctx, method, path, token, body, into); !errors.Is(err, ErrLogin) {
		return err
	}
	if token, err = c.token(ctx, token); err != nil {
		return err
	}
	err = c.send(ctx, method, path, token, body, into)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Kind == ErrLogin {
		// The password is right. A device that rejects its own new tokens gets no login for each request.
		failure.Kind = ErrUnavailable
		if c.session.turn.Lock(ctx) == nil {
			c.session.refusal, c.session.until = err, c.config.Now().Add(time.Second)
			c.session.turn.Unlock()
		}
	}
	return err
}

// token returns a token other than the rejected one, and logs in if it must.
func (c *Client) token(ctx context.Context, rejected string) (string, error) {
	s := &c.session
	if err := s.turn.Lock(ctx); err != nil {
		return "", err
	}
	defer s.turn.Unlock()
	now := c.config.Now()
	if now.Before(s.until) && (s.refusal != nil || s.token != rejected) {
		return s.token, s.refusal
	}
	var answer struct {
		Token struct {
			Token   string
			Timeout int // seconds
		}
	}
	const path = "shared/authn/login"
	err := c.send(ctx, http.MethodPost, path, "",
		map[string]string{"username": c.config.User, "password": c.config.Password, "loginProviderName": "tmos"}, &answer)
	failure, failed := errors.AsType[*Error](err)
	switch {
	case failed && (failure.Kind == ErrLogin || failure.Kind == ErrDenied):
		failure.Kind, failure.Message = ErrLogin, "user "+c.config.User+": "+failure.Message
		s.pause = min(max(2*s.pause, firstLoginPause), lastLoginPause)
		s.token, s.refusal, s.until = "", err, now.Add(s.pause)
		return "", err
	case failed && Refusal(err):
		failure.Kind = ErrUnavailable // it says nothing about the object that the caller asks for
		return "", err
	case err != nil:
		return "", err
	case answer.Token.Token == "":
		return "", &Error{Kind: ErrUnavailable, Host: c.host, Request: "POST " + path, Message: "the answer has no token"}
	}
	if s.token != "" && c.deleteToken(ctx, s.token, answer.Token.Token) != nil {
		// TMOS 17.1.2 also counts expired tokens. With the longest lifetime, 100 of them last six weeks instead of 30 hours.
		_ = c.send(ctx, http.MethodPatch, "shared/authz/tokens/"+answer.Token.Token, answer.Token.Token, map[string]int{"timeout": 36000}, &answer.Token)
	}
	lifetime := time.Duration(cmp.Or(answer.Token.Timeout, 1200)) * time.Second
	s.token, s.refusal, s.pause, s.until = answer.Token.Token, nil, 0, now.Add(lifetime*9/10)
	return s.token, nil
}

// deleteToken deletes a token with another, or with itself. It returns an error only if the device has refused that.
func (c *Client) deleteToken(ctx context.Context, token, with string) error {
	err := c.send(ctx, http.MethodDelete, "shared/authz/tokens/"+token, with, nil, nil)
	failure, failed := errors.AsType[*Error](err)
	if !failed || !Refusal(err) || failure.Kind == ErrAbsent {
		return nil
	}
	failure.Request, failure.Message = "DELETE shared/authz/tokens", strings.ReplaceAll(failure.Message, token, "***")
	if c.config.Warn != nil {
		c.config.Warn(fmt.Errorf("a token cannot be deleted, and a user has 100 at most: %w", err))
	}
	return err
}

// Close gives the token back and closes idle connections. A token that cannot be given back
// expires. The client logs in anew if it is used again.
func (c *Client) Close(ctx context.Context) {
	defer c.http.CloseIdleConnections()
	s := &c.session
	if s.turn.Lock(ctx) != nil {
		return
	}
	defer s.turn.Unlock()
	if s.token != "" {
		ctx, cancel := wait.WithTimeout(ctx, connectTimeout)
		defer cancel()
		_ = c.deleteToken(ctx, s.token, s.token) // it has warned
		s.token, s.until = "", time.Time{}
	}
}

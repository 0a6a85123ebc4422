package icontrol

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Kind is what a failed request means. Test for it with errors.Is.
type Kind string

func (k Kind) Error() string { return string(k) }

// The kinds of errors.
const (
	// ErrUnavailable: the device cannot be reached, or is restarting or busy. A write may have been applied.
	ErrUnavailable Kind = "the BIG-IP is not available"
	// ErrUntrusted: the device's certificate is neither pinned nor issued for its name by a trusted CA.
	ErrUntrusted Kind = "the BIG-IP's certificate is not trusted"
	// ErrLogin: the device does not accept the user or the password.
	ErrLogin Kind = "the BIG-IP refuses the login"
	// ErrDenied: the user's role does not allow the request.
	ErrDenied Kind = "the BIG-IP denies this to the user"
	// ErrAbsent: a device that is ready does not have the object.
	ErrAbsent Kind = "the BIG-IP has no such object"
	// ErrExists: the name of a new object, or the address of a new node, is taken.
	ErrExists Kind = "the BIG-IP has such an object already"
	// ErrInUse: another object refers to the one that was to be deleted.
	ErrInUse Kind = "the object is in use"
	// ErrRefused: the device refuses the request for another reason.
	ErrRefused Kind = "the BIG-IP refuses the request"
)

// Error is a failed request. It holds neither the password nor the token.
type Error struct {
	Kind    Kind
	Host    string // of the device, with the port if its URL has one
	Request string // method and path
	Status  int    // of HTTP; 0 without an answer
	Message string // in the device's words, if it answered
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s: %s: %s (%s)", e.Host, e.Kind, e.Message, e.Request)
}

func (e *Error) Unwrap() error { return e.Kind }

// Refusal reports whether the device has judged the request and declined it. Then nothing was
// written, and other requests may well succeed.
func Refusal(err error) bool {
	var kind Kind
	return errors.As(err, &kind) && !Unusable(kind)
}

// Unusable reports whether an error concerns the whole device, so that other requests will fare no better.
func Unusable(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUntrusted) || errors.Is(err, ErrLogin)
}

// Says reports whether err is an answer of a device that has these words, such as the number of an error.
func Says(err error, words string) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && strings.Contains(failure.Message, words)
}

// classify returns the meaning and the message of an answer other than 2xx.
func classify(status int, body []byte) (Kind, string) {
	var answer struct{ Message string }
	if json.Unmarshal(body, &answer) != nil || answer.Message == "" {
		// The web server in front of the API answers in HTML, and knows nothing of objects.
		message := fmt.Sprintf("%d %s", status, http.StatusText(status))
		if status == http.StatusUnauthorized {
			return ErrLogin, message
		}
		return ErrUnavailable, message
	}
	lower := strings.ToLower(answer.Message)
	has := func(part string) bool { return strings.Contains(lower, part) }
	kind := ErrRefused
	switch {
	case status >= 500, status == http.StatusTooManyRequests, has("not registered"), has("from mcpd"):
		kind = ErrUnavailable
	case status == http.StatusForbidden, has("access denied"), has("authorization failed: user"):
		kind = ErrDenied
	case status == http.StatusUnauthorized, has("maximum active login tokens"):
		kind = ErrLogin
	case status == http.StatusNotFound:
		kind = ErrAbsent
	case status == http.StatusConflict, has("01020066:"), has("0107176c:"):
		kind = ErrExists
	case has("01070110:"), has("01070265:"), has("is in use"):
		kind = ErrInUse
	}
	return kind, answer.Message
}

package bigiptest

import (
	"fmt"
	"net/http"
)

// form tells which daemon refuses a request; each has its own shape of reply.
type form int

const (
	mcpd form = iota
	restjavad
	html
)

// refusal is an error reply.
type refusal struct {
	status   int
	form     form
	apiError int
	message  string
}

func (r *refusal) Error() string { return fmt.Sprintf("%d: %s", r.status, r.message) }

func (r *refusal) send(w http.ResponseWriter, from string) {
	switch r.form {
	case html:
		w.Header().Set("Content-Type", "text/html; charset=iso-8859-1")
		w.WriteHeader(r.status)
		fmt.Fprintf(w, "<html><head><title>%d %s</title></head><body><p>%s</p></body></html>\n", r.status, http.StatusText(r.status), r.message)
	case restjavad:
		send(w, r.status, props{"code": r.status, "message": r.message, "referer": from, "restOperationId": 6611404, "kind": ":resterrorresponse"})
	case mcpd:
		send(w, r.status, props{"code": r.status, "message": r.message, "errorStack": []any{}, "apiError": r.apiError})
	}
}

// invalid is what mcpd answers when a change would make the configuration invalid.
func invalid(format string, args ...any) error {
	return &refusal{status: 400, apiError: 3, message: fmt.Sprintf(format, args...)}
}

// badRequest is what is answered before mcpd is asked.
func badRequest(format string, args ...any) error {
	return &refusal{status: 400, apiError: 26214401, message: fmt.Sprintf(format, args...)}
}

func invalidValue(name string, value any) error {
	return badRequest("invalid property value %q:%q", name, text(value))
}

func notFound(label, path string) error {
	return &refusal{status: 404, apiError: 3, message: fmt.Sprintf("01020036:3: The requested %s (%s) was not found.", label, path)}
}

func objectNotFound(path string) error {
	return &refusal{status: 404, apiError: 1, message: "Object not found - " + path}
}

func notRegistered(path string) error {
	return &refusal{status: 404, form: restjavad, message: "Public URI path not registered: " + path}
}

func notAllowed(method string) error {
	return &refusal{status: 405, apiError: 1, message: "Method " + method + " is not allowed on this resource"} // Unverified.
}

func mcpdLost() error {
	return &refusal{status: 500, apiError: 32768001, message: "The connection to mcpd has been lost, try again."}
}

func unauthorized(format string, args ...any) error {
	return &refusal{status: 401, form: restjavad, message: fmt.Sprintf(format, args...)}
}

func noCredentials(path string) error {
	return unauthorized("Authorization failed: no user authentication header or token detected. Uri:http://localhost:8100%s", path)
}

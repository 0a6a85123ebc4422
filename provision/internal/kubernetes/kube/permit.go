package kube

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
)

// Permit is called before a write to the API. It returns a context that limits the write's duration, or an error
// to refuse the write. drover uses it to write only while it holds the cluster-wide lock.
type Permit func(context.Context) (context.Context, context.CancelFunc, error)

// permitted is an http.RoundTripper that calls permit before each request, except reads and dry runs.
type permitted struct {
	http.RoundTripper
	permit Permit
}

func (p permitted) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || r.URL.Query().Get("dryRun") == "All" {
		return p.RoundTripper.RoundTrip(r)
	}
	ctx, cancel, err := p.permit(r.Context())
	if err != nil {
		return nil, fmt.Errorf("not sent: %w", err)
	}
	defer cancel()
	resp, err := p.RoundTripper.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	// Buffer the body now, because the deferred cancel would abort a later read. Responses to writes are small.
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

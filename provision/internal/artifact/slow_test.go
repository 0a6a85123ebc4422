package artifact

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/wait"
)

// trickle sends a byte each minute for an hour, and then nothing.
type trickle struct{}

func (trickle) RoundTrip(r *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	context.AfterFunc(r.Context(), func() { w.CloseWithError(context.Cause(r.Context())) })
	go func() {
		for n := 0; n < 60 && wait.Sleep(r.Context(), time.Minute) == nil; n++ {
			w.Write([]byte("x"))
		}
	}()
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

func TestADownloadGoesOnWhileDataArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := NewFetcher(&inventory.Cluster{}, "")
		f.Client.Transport = trickle{}
		var got strings.Builder
		if err := f.fetch(t.Context(), Download{URL: "http://mirror/x"}, &got); got.Len() != 60 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

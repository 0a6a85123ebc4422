package kube

import (
	"context"
	"errors"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/wait"
)

// LogsFailure is why an API server gets no logs from a kubelet. The zero value means that no failure was shown.
type LogsFailure string

// The values of LogsFailure.
const (
	KubeletUnreached     LogsFailure = "unreached"      // the connection is refused or reset, or no answer comes
	KubeletNoCertificate LogsFailure = "no certificate" // a kubelet does not offer one that has expired either
	KubeletExpired       LogsFailure = "expired"        // or not valid yet, by the master's clock
	KubeletOtherAddress  LogsFailure = "other address"
	KubeletUntrusted     LogsFailure = "untrusted"    // any other defect of its certificate
	KubeletUnauthorized  LogsFailure = "unauthorized" // it does not accept the API server's client certificate
	KubeletForbidden     LogsFailure = "forbidden"    // it finds that the API server lacks the right
	KubeletOtherError    LogsFailure = "other error"  // the API server's request failed in a way that drover does not know
)

const (
	// logsLimit limits one request of TryLogs.
	logsLimit = 3 * time.Second
	// logsPause is the time between two attempts.
	logsPause = 500 * time.Millisecond
)

// TryLogs asks for an empty part of the log of a node's calico-node pod, as `kubectl logs` does, and returns why that
// fails. A failure counts only if it is the same before and after a heartbeat of the kubelet, which comes every 10
// seconds: a kubelet that restarts or has died sends none. Until then it tries again, so ctx needs a deadline.
// It returns "" if it cannot tell: the node has no such pod, the API server does not answer, or ctx ends.
func (c *Client) TryLogs(ctx context.Context, node string) LogsFailure {
	const name = "calico-node"
	pods := c.typed.CoreV1().Pods(metav1.NamespaceSystem)
	listing, cancel := wait.WithTimeout(ctx, logsLimit)
	defer cancel()
	// With version 0, the API server answers from its cache, which has an index of nodes.
	list, err := pods.List(listing, metav1.ListOptions{LabelSelector: "k8s-app=" + name, FieldSelector: "spec.nodeName=" + node, ResourceVersion: "0"})
	if err != nil || len(list.Items) == 0 {
		return ""
	}
	try := func(ctx context.Context) error {
		options := &corev1.PodLogOptions{Container: name, TailLines: new(int64(0)), LimitBytes: new(int64(1))}
		return pods.GetLogs(list.Items[0].Name, options).MaxRetries(0).Do(ctx).Error()
	}
	return lastingFailure(ctx, logsPause, try, func(ctx context.Context) (Heartbeat, error) { return c.Heartbeat(ctx, node) })
}

// lastingFailure calls try until it succeeds, or has failed in the same way before and after a heartbeat.
func lastingFailure(ctx context.Context, pause time.Duration, try func(context.Context) error, heartbeat func(context.Context) (Heartbeat, error)) LogsFailure {
	var first LogsFailure
	var before, last Heartbeat
	for {
		limit := logsLimit
		if last != before { // this attempt decides, so a busy node gets more time
			limit *= 2
		}
		one, cancel := wait.WithTimeout(ctx, limit)
		failure := logsFailure(try(one))
		cancel()
		if failure == "" || ctx.Err() != nil {
			return ""
		}
		if failure == first && last != before {
			return failure
		}
		if wait.Sleep(ctx, pause) != nil {
			return ""
		}
		var err error
		if last, err = heartbeat(ctx); err != nil || !last.Exists || last.Silent {
			return ""
		}
		if failure != first {
			first, before = failure, last
		}
	}
}

// logsFailure classifies the error of a request for logs. An answer of the kubelet about the pod, such as that it is
// gone or has not started, shows that the way to the kubelet works.
func logsFailure(err error) LogsFailure {
	var answer *apierrors.StatusError
	switch {
	case errors.Is(err, context.DeadlineExceeded): // the API server waits longer than drover
		return KubeletUnreached
	case !errors.As(err, &answer):
		return ""
	case apierrors.IsUnauthorized(err):
		return KubeletUnauthorized
	case apierrors.IsForbidden(err):
		return KubeletForbidden
	}
	// The API server passes the error of its own request on as text.
	_, text, own := strings.Cut(answer.ErrStatus.Message, "/containerLogs/")
	switch {
	case !own:
		return ""
	case strings.Contains(text, "remote error: tls: internal error"):
		return KubeletNoCertificate
	case strings.Contains(text, "remote error: tls: ") && strings.Contains(text, "certificate"):
		return KubeletUnauthorized
	case strings.Contains(text, "x509: certificate has expired"):
		return KubeletExpired
	case strings.Contains(text, "x509: certificate is valid for"), strings.Contains(text, "IP SANs"):
		return KubeletOtherAddress
	case strings.Contains(text, "x509: "):
		return KubeletUntrusted
	}
	for _, silence := range []string{"dial tcp", "connection reset", "connection lost", "broken pipe", "timeout", "timed out", "deadline exceeded", "EOF"} {
		if strings.Contains(text, silence) {
			return KubeletUnreached
		}
	}
	return KubeletOtherError
}

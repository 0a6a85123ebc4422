package kube

import (
	"context"
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// onTheWay returns the API server's answer when its own request to a kubelet has failed.
func onTheWay(text string) error {
	return apierrors.NewInternalError(errors.New(`Get "https://10.0.0.2:10250/containerLogs/kube-system/p/calico-node?tailLines=0": ` + text))
}

func TestWhyLogsFail(t *testing.T) {
	const verify = "tls: failed to verify certificate: x509: "
	pods := schema.GroupResource{Resource: "pods"}
	for err, want := range map[error]LogsFailure{
		nil:                              "",
		apierrors.NewNotFound(pods, "p"): "",
		apierrors.NewBadRequest("container is waiting to start"):             "",
		apierrors.NewInternalError(errors.New("etcdserver: leader changed")): "",
		errors.New("ssh: connection reset by peer"):                          "",
		fmt.Errorf("get: %w", context.DeadlineExceeded):                      KubeletUnreached,
		onTheWay("dial tcp 10.0.0.2:10250: connect: connection refused"):     KubeletUnreached,
		onTheWay("remote error: tls: protocol version not supported"):        KubeletOtherError,
		onTheWay("http: server gave HTTP response to HTTPS client"):          KubeletOtherError,
		onTheWay("remote error: tls: internal error"):                        KubeletNoCertificate,
		onTheWay(verify + "certificate has expired or is not yet valid"):     KubeletExpired,
		onTheWay(verify + "certificate is valid for 10.0.0.3, not 10.0.0.2"): KubeletOtherAddress,
		onTheWay(verify + "certificate signed by unknown authority"):         KubeletUntrusted,
		apierrors.NewUnauthorized(""):                                        KubeletUnauthorized,
		apierrors.NewForbidden(pods, "p", errors.New("nodes/proxy")):         KubeletForbidden,
	} {
		if got := logsFailure(err); got != want {
			t.Errorf("%v: %q, want %q", err, got, want)
		}
	}
}

func TestLogsFailOnlyAcrossAHeartbeat(t *testing.T) {
	errs := map[byte]error{'r': onTheWay("connection reset by peer"), 't': onTheWay("remote error: tls: internal error")}
	for name, c := range map[string]struct {
		tries string // one letter for each attempt; "." succeeds. Time is up after the last.
		beats string // the heartbeat that is read after each attempt; "s" is a silent node
		want  LogsFailure
	}{
		"one reset":                 {"r.", "1", ""},
		"a restart":                 {"rrr.", "112", ""},
		"a restart, and a request":  {"rrtt.", "1222", ""},
		"a kubelet that has died":   {"rrrr", "1111", ""},
		"a node that is not Ready":  {"rrr", "1ss", ""},
		"a port that stays blocked": {"rrrr", "112", KubeletUnreached},
		"no certificate":            {"rttt", "123", KubeletNoCertificate},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		n := 0
		got := lastingFailure(ctx, 0, func(context.Context) error {
			if n++; n > len(c.tries) {
				cancel()
				return context.DeadlineExceeded
			}
			return errs[c.tries[n-1]]
		}, func(context.Context) (Heartbeat, error) {
			return Heartbeat{Exists: true, Last: c.beats[n-1 : n], Silent: c.beats[n-1] == 's'}, nil
		})
		cancel()
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

package kube

import (
	"fmt"
	"strings"
	"testing"
	"time"

	certsv1 "k8s.io/api/certificates/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestWhichKubeletsWait(t *testing.T) {
	const serving = certsv1.KubeletServingSignerName
	var all []certsv1.CertificateSigningRequest
	add := func(user, signer string, second int64, issued bool, conditions ...certsv1.RequestConditionType) {
		r := certsv1.CertificateSigningRequest{Spec: certsv1.CertificateSigningRequestSpec{Username: user, SignerName: signer}}
		r.CreationTimestamp = metav1.NewTime(time.Unix(second, 0))
		if issued {
			r.Status.Certificate = []byte("a certificate")
		}
		for _, c := range conditions {
			r.Status.Conditions = append(r.Status.Conditions, certsv1.CertificateSigningRequestCondition{Type: c})
		}
		all = append(all, r)
	}
	add(nodeUser+"superseded", serving, 1, false, certsv1.CertificateDenied)
	add(nodeUser+"superseded", serving, 2, true)
	add(nodeUser+"superseded", serving, 2, false)
	add(nodeUser+"again", serving, 9, false)
	add(nodeUser+"again", serving, 1, false)
	add(nodeUser+"again", serving, 2, true)
	add(nodeUser+"again", serving, 5, false, certsv1.CertificateDenied)
	add(nodeUser+"failed", serving, 3, false, certsv1.CertificateApproved, certsv1.CertificateFailed)
	add(nodeUser+"failed", "example.com/other", 4, true)
	add(nodeUser+"other-signer", "example.com/other", 1, false)
	add("alice", serving, 1, false)
	var got []string
	for _, w := range waitingKubelets(serving, all) {
		got = append(got, fmt.Sprintf("%s %d since %d %q", w.Node, w.Requests, w.Since.Unix(), w.Verdict()))
	}
	if got, want := strings.Join(got, ", "), `again 2 since 5 "", failed 1 since 3 "Failed"`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

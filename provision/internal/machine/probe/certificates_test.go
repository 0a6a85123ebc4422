package probe

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
)

// A probe tells what is wrong with a kubelet's file, and prints no line of its key.
func TestKubeletCertificatesAreReadWithoutKeys(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := pki.NewCA("kubernetes", now.Add(-900*day), pki.CAValidity)
	check(err)
	other, err := pki.NewCA("kubernetes", now, pki.CAValidity)
	check(err)
	var key string
	issue := func(by pki.Authority, name string, age time.Duration) string {
		cert, k, err := by.Issue(pki.KubeletClientLeaf(pki.Host{Name: name}), now.Add(-age))
		check(err)
		if key == "" {
			key = string(k)
		}
		return string(cert)
	}
	cert := issue(ca, "n", 0)
	cases := map[string]struct {
		text string
		want pki.Flaw
	}{
		"well":        {cert + key, ""},
		"key first":   {key + strings.TrimSpace(cert), ""},
		"CRLF":        {strings.ReplaceAll(cert+key, "\n", "\r\n"), ""},
		"nine tenths": {issue(ca, "n", 329*day) + key, ""},
		"overdue":     {issue(ca, "n", 340*day) + key, pki.Overdue},
		"expired":     {issue(ca, "n", 400*day) + key, pki.Expired},
		"early":       {issue(ca, "n", -day) + key, pki.NotYetValid},
		"other node":  {issue(ca, "m", 0) + key, pki.OtherNode},
		"other CA":    {issue(other, "n", 0) + key, pki.Untrusted},
		"cut":         {cert + key[:120], pki.Keyless},
		"no middle":   {cert[:200] + key[31:], pki.Unreadable},
		"one line":    {strings.ReplaceAll(cert+key, "\n", " "), pki.Unreadable},
		"zeros":       {strings.Repeat("\x00", 800), pki.Unreadable},
		"empty":       {"", pki.Unreadable},
		"dangling":    {cert + key, pki.Unreadable},
	}
	dir := t.TempDir()
	link := func(name string) string { return filepath.Join(dir, name+"-current.pem") }
	var scope Scope
	for name, c := range cases {
		check(os.WriteFile(filepath.Join(dir, name), []byte(c.text), 0o600))
		check(os.Symlink(name, link(name)))
		scope.Paths = append(scope.Paths, link(name))
	}
	check(os.Remove(filepath.Join(dir, "dangling")))
	res, err := local{}.Probe(t.Context(), host.Script{Text: scope.Script()}.Cmd())
	check(err)
	if out := string(res.Stdout) + string(res.Stderr); strings.Contains(out, strings.Split(key, "\n")[1]) {
		t.Errorf("the key has left the host:\n%s", out)
	}
	snap, err := Read("n", res.Stdout)
	check(err)
	for name, c := range cases {
		if _, got := pki.JudgeKubelet(snap.Texts[link(name)], "n", pki.ParseCertificates(ca.CertPEM()), now); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

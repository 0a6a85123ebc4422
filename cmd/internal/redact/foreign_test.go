package redact

import (
	"encoding/json"
	"strings"
	"testing"
)

// Secrets that no inventory has are found in a journal's line, and in that line as a string of JSON, which stays valid.
func TestForeignSecretsAreTakenOut(t *testing.T) {
	const secret = "hunter2xyz"
	var c Cleaner
	for _, line := range []string{
		"token eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJ4In0.%s was refused", "eyJ" + strings.Repeat("Zm9v", 20) + ".eyJ9.%s", "AGE-SECRET-KEY-1" + "%S",
		"Authorization: Bearer %s", "Authorization:[Basic %s]", "X-F5-Auth-Token: %s", "GET https://deploy:%s@mirror.example/x",
		"proxy http://me:p@%s@proxy:3128", "https://bucket.example/x?X-Amz-Signature=%s",
		" neighbor prod1 password %s", " neighbor 10.0.0.1 password 7 %s", "enable password 8 %s", `  password "two %s";`,
		`FLAG: --oidc-client-secret="two %s"`, "upload --token %s", "AWS_SECRET_ACCESS_KEY=%s", `{"password":"two %s"}`,
		"password: 'two %s'", `"client-secret" = ["%s"]`,
	} {
		line = strings.NewReplacer("%s", secret, "%S", strings.ToUpper(secret)).Replace(line)
		quoted, _ := json.Marshal(line) // cannot fail for a string
		for _, text := range []string{line, string(quoted)} {
			if got := c.CleanForeign(text); strings.Contains(strings.ToLower(got), secret) || text != line && !json.Valid([]byte(got)) {
				t.Errorf("%s became %s", text, got)
			}
		}
	}
}

// A journal has each line of a key behind a time, and may begin or end within the key.
func TestKeysInAJournal(t *testing.T) {
	key := []string{"-----BEGIN OPENSSH PRIVATE KEY-----", "AAAA" + strings.Repeat("Zm9v", 16), "c2hvcnQ=", "-----END OPENSSH PRIVATE KEY-----"}
	var c Cleaner
	for _, lines := range [][]string{key, key[1:], key[2:], key[:3]} {
		const prefix = "2026-01-02T03:04:05+00:00 kubelet[7]: "
		got := c.CleanForeign(prefix + "it stays.\n" + prefix + strings.Join(lines, "\n"+prefix) + "\n")
		if strings.Contains(got, key[1]) || strings.Contains(got, key[2]) || !strings.Contains(got, "it stays.") {
			t.Errorf("%q became %q", lines, got)
		}
	}
}

func TestForeignTextStays(t *testing.T) {
	var c Cleaner
	for _, text := range []string{
		`--authorization-mode="Node,RBAC" --token-auth-file="" --tls-private-key-file=/etc/kubernetes/pki/apiserver.key`,
		`secret "web" not found`, "a change of the BGP password of f5-a waits", `{"token":"","secret":{"name":"x"}}`,
		"https://10.0.0.1:6443/api/v1/pods?limit=500", "registry.k8s.io/pause@sha256:" + strings.Repeat("0f", 32),
	} {
		if got := c.CleanForeign(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

package inventory

import (
	"strings"
	"testing"

	"filippo.io/age"
)

func TestParseRecipients(t *testing.T) {
	const ssh = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINI45DD7cPvqyWHfHMSWZu7vQk/dusUVlo2YYnbB2snQ alice\n"
	id, _ := age.GenerateX25519Identity()
	hybrid, _ := age.GenerateHybridIdentity()
	public := id.Recipient().String()
	if all, err := ParseRecipients([]string{public, ssh}); err != nil || len(all) != 2 {
		t.Error(all, err)
	}
	for key, want := range map[string]string{
		id.String():                 "key 2 is a private key",
		ssh + ssh:                   "key 2 has more than one line",
		public[:len(public)-1]:      "key 2 is no public key",
		"":                          "key 2 is no public key",
		hybrid.Recipient().String(): "post-quantum",
	} {
		if _, err := ParseRecipients([]string{public, key}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

package inventory

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"

	"github.com/droverctl/drover/inventory/diag"
)

// ParseRecipients parses the public keys that backups are encrypted for, and checks that one file can be encrypted for
// all of them. Its errors quote no key: it may be a private one.
func ParseRecipients(keys []string) ([]age.Recipient, error) {
	var all []age.Recipient
	for i, key := range keys {
		r, err := parseRecipient(strings.TrimSpace(key))
		if err != nil {
			return nil, fmt.Errorf("key %d %w", i+1, err)
		}
		all = append(all, r)
	}
	if len(all) > 0 {
		if _, err := age.Encrypt(io.Discard, all...); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func parseRecipient(key string) (age.Recipient, error) {
	switch {
	case strings.Contains(key, "AGE-SECRET-KEY-") || strings.Contains(key, "PRIVATE KEY"):
		return nil, errors.New("is a private key")
	case strings.ContainsAny(key, "\r\n"): // all but the first key would be ignored
		return nil, errors.New("has more than one line")
	}
	if r, err := agessh.ParseRecipient(key); err == nil {
		return r, nil
	}
	if r, err := age.ParseRecipients(strings.NewReader(key)); err == nil {
		return r[0], nil
	}
	return nil, errors.New("is no public key of age, nor of SSH with Ed25519 or with RSA of 2048 bits or more")
}

func decodeRecipients(b *block, e *Etcd) {
	keys, _ := b.texts("backup_recipients")
	if _, err := ParseRecipients(keys); err != nil {
		b.d.report(diag.Problem{
			Code: CodeRecipient, At: b.where.At("backup_recipients").Ptr(),
			Summary: "backup_recipients: " + err.Error(),
			Fix:     "write one public key in each string: the line of an id_ed25519.pub, or what `age-keygen -y` prints",
		})
		return
	}
	for _, key := range keys {
		e.BackupRecipients = append(e.BackupRecipients, strings.TrimSpace(key))
	}
}

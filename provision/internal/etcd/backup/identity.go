package backup

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"golang.org/x/crypto/ssh"
)

// Passphrase asks for the passphrase of the SSH key in a file.
type Passphrase func(file string) ([]byte, error)

// readIdentities reads private keys of age and of SSH. Its errors contain no key material.
func readIdentities(files []string, ask Passphrase) ([]age.Identity, error) {
	if len(files) == 0 {
		return nil, errors.New("a backup is encrypted: name the file of your private key with --identity")
	}
	var all []age.Identity
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		ids, err := parseIdentities(file, text, ask)
		if err != nil {
			return nil, fmt.Errorf("%s is no private key of age, nor an Ed25519 or RSA key of SSH: %w", file, err)
		}
		all = append(all, ids...)
	}
	return all, nil
}

func parseIdentities(file string, text []byte, ask Passphrase) ([]age.Identity, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("-----BEGIN")) {
		return age.ParseIdentities(bytes.NewReader(text))
	}
	id, err := agessh.ParseIdentity(text)
	if locked := (*ssh.PassphraseMissingError)(nil); errors.As(err, &locked) && locked.PublicKey != nil {
		// The question comes only if the backup is for this key.
		id, err = agessh.NewEncryptedSSHIdentity(locked.PublicKey, text, func() ([]byte, error) {
			if ask == nil {
				return nil, fmt.Errorf("%s has a passphrase: run the command on a terminal", file)
			}
			return ask(file)
		})
	}
	return []age.Identity{id}, err
}

package backup

import (
	"bytes"
	"fmt"

	"golang.org/x/crypto/nacl/secretbox"
	"sigs.k8s.io/yaml"

	"github.com/droverctl/drover/provision/internal/pki"
)

// encryptedPrefix starts a value that the API server has encrypted. PROVIDER:v1:KEY: and the ciphertext follow.
const encryptedPrefix = "k8s:enc:"

// secretKeys are the keys that encrypt Secrets, by name. drover uses no other provider than secretbox.
type secretKeys map[string]*[32]byte

// parseSecretKeys reads the API servers' encryption configuration. Its errors contain no key material.
func parseSecretKeys(text []byte) (secretKeys, error) {
	var config struct {
		Resources []struct {
			Providers []struct {
				Secretbox struct {
					Keys []struct {
						Name   string
						Secret []byte
					}
				}
			}
		}
	}
	if yaml.Unmarshal(text, &config) != nil {
		return nil, fmt.Errorf("the backup's %s is no encryption configuration", pki.EncryptionFile().Path)
	}
	keys := secretKeys{}
	for _, r := range config.Resources {
		for _, p := range r.Providers {
			for _, k := range p.Secretbox.Keys {
				if len(k.Secret) == 32 {
					keys[k.Name] = (*[32]byte)(k.Secret)
				}
			}
		}
	}
	return keys, nil
}

// splitEncrypted returns the name of the key and the ciphertext of a stored value, or "" if it is not encrypted.
func splitEncrypted(value []byte) (key string, ciphertext []byte) {
	rest, encrypted := bytes.CutPrefix(value, []byte(encryptedPrefix))
	if parts := bytes.SplitN(rest, []byte(":"), 4); encrypted && len(parts) == 4 {
		return string(parts[2]), parts[3]
	}
	return "", nil
}

func keyName(value []byte) string {
	name, _ := splitEncrypted(value)
	return name
}

// open returns a stored value in plain, and whether an API server with these keys could read it. The name of a key
// proves nothing: every cluster's first key has the same.
func (k secretKeys) open(value []byte) (plain []byte, ok bool) {
	const nonceSize = 24
	name, ciphertext := splitEncrypted(value)
	if k[name] == nil || len(ciphertext) < nonceSize {
		return value, !bytes.HasPrefix(value, []byte(encryptedPrefix))
	}
	return secretbox.Open(nil, ciphertext[nonceSize:], (*[nonceSize]byte)(ciphertext), k[name])
}
